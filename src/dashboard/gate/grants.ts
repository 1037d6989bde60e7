/** Sign-in links and session keys are signed grants, so each manager accepts them and stores no session. */
import { timingSafeEqual } from 'node:crypto'
import type { ApiRole } from '../../api/dashboard/access.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'
import { hmacSha256 } from '../../system/sha256.ts'

export interface Grant {
  readonly name: string
  readonly role: ApiRole
  readonly untilMs: number
  /**
   * Ids of the records whose removal revokes the grant: an invitation or API token, trust rules for OIDC tokens, or the
   * single sign-on. Links from version 0.1.0 have none.
   */
  readonly ids?: readonly string[]
  readonly stacks?: StackScope
  /** When the link expires, if that is earlier than its sessions. */
  readonly linkUntilMs?: number
}

/** Included in the signature, so that a link's token cannot be used as a session key. */
export type Purpose = 'link' | 'session'

export function signGrant(key: Uint8Array, purpose: Purpose, { name, role, untilMs, ...more }: Grant): string {
  return withSignature(key, purpose, Buffer.from(JSON.stringify([name, role, untilMs, more])).toString('base64url'))
}

/** Verifies and decodes a grant; undefined if it was not signed with this key for this purpose. */
export function readGrant(key: Uint8Array, purpose: Purpose, text: string): Grant | undefined {
  const [payload = ''] = text.split('.')
  const [given, expected] = [Buffer.from(text), Buffer.from(withSignature(key, purpose, payload))]
  if (key.length === 0 || given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined
  type Fields = readonly [string, ApiRole, number, Partial<Grant>?]
  const [name, role, untilMs, more] = JSON.parse(Buffer.from(payload, 'base64url').toString()) as Fields
  return { ...more, name, role, untilMs }
}

function withSignature(key: Uint8Array, purpose: Purpose, payload: string): string {
  return `${payload}.${hmacSha256(key, `${purpose}.${payload}`).toString('base64url')}`
}
