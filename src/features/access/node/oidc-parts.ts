import { ShoalError } from '../../../base/errors.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import type { FeatureParts } from '../../../daemon/feature.ts'
import type { AccessStore } from './access-store.ts'
import type { Issuers } from './issuers.ts'

export interface OidcParts extends Pick<FeatureParts, 'clock' | 'random'> {
  readonly store: AccessStore
  /** Loads the libraries at the first call. */
  readonly issuers: () => Promise<Issuers>
}

/** The address at which a public route was called. Only a gate has checked the header Host. */
export function gateOrigin(request: ApiRequest): string {
  if (request.caller?.via === 'dashboard') return new URL(`https://${request.header('host')}`).origin
  throw new ShoalError('not-found', 'page-not-found', "this is served only at the dashboard's HTTPS address")
}
