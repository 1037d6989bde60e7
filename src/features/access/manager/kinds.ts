import { resourceKind } from '../../../../manager/store/resource-kind.ts'

export const TOKENS_MAX = 2_000
export const TRUSTS_MAX = 500

export const TOKEN = resourceKind({ type: 'token', message: 'AccessToken', countMax: TOKENS_MAX, bytesMax: 8_192 })
export const TRUST = resourceKind({ type: 'trust', message: 'Trust', countMax: TRUSTS_MAX, bytesMax: 16_384 })
