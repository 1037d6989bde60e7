import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind, type ResourceKind } from '../../../../manager/store/resource-kind.ts'
import type { AccessState, ChangeAccessRequest } from '../../../api/generated/access.ts'
import { servedDashboard } from '../../../api/swarm/http/ingress-settings.ts'
import { ShoalError } from '../../../base/errors.ts'

/** How long an expired token stays listed, to help diagnose a failed CI job. */
const EXPIRED_TOKEN_RETENTION_MS = 30 * 86_400_000
const TOKENS_MAX = 2_000
const TRUSTS_MAX = 500
/** Bounds the record of a token that is renewed with its predecessor again and again. */
const CREATORS_MAX = 50
/** A person's oldest session ends when one more begins, so that nobody can use up the room for tokens. */
const SESSIONS_PER_PERSON_MAX = 10

export const TOKEN = resourceKind({ type: 'token', message: 'AccessToken', countMax: TOKENS_MAX, bytesMax: 8_192 })
export const TRUST = resourceKind({ type: 'trust', message: 'Trust', countMax: TRUSTS_MAX, bytesMax: 16_384 })

const SIGN_ON = resourceKind({ type: 'sign-on', message: 'SignOn', countMax: 1, bytesMax: 65_536 })
export const ACCESS_KINDS = [TOKEN, TRUST, SIGN_ON] as const

export function readAccessState(view: StoreView): AccessState {
  const valuesOf = <T>(kind: ResourceKind<T>): readonly T[] => kind.list(view).map(({ value }) => value)
  const [signOn] = valuesOf(SIGN_ON)
  return {
    key: view.cluster()?.dashboardKey ?? new Uint8Array(),
    host: servedDashboard(view.cluster())?.host ?? '',
    tokens: valuesOf(TOKEN),
    trusts: valuesOf(TRUST),
    ...(signOn !== undefined && { signOn }),
  }
}

/**
 * Adds or removes tokens, trusts and SSO settings. Idempotent, because a retried request carries the same ids.
 * @throws ShoalError `name-conflict`
 */
export function changeAccess(
  tx: StoreTx,
  { token, trust, signOn, removedIds, keepsCreated, callerId }: ChangeAccessRequest,
  nowMs: number,
): void {
  if (keepsCreated !== true) removeCreatedWith(tx, removedIds, callerId)
  for (const kind of ACCESS_KINDS) for (const id of removedIds) if (kind.get(tx, id) !== undefined) kind.remove(tx, id)
  if (token !== undefined) {
    // A person may have several invitations.
    const hasSameName = (other: typeof token): boolean =>
      other.name === token.name && other.id !== token.id && other.digest.length > 0 && token.digest.length > 0
    for (const { name, value } of TOKEN.list(tx)) {
      const keptMs = value.digest.length === 0 || hasSameName(value) ? 0 : EXPIRED_TOKEN_RETENTION_MS
      if (value.expiresAtMs + keptMs <= nowMs) TOKEN.remove(tx, name)
      else if (hasSameName(value)) throw nameConflict('token', token.name)
    }
    TOKEN.put(tx, token.id, withAllCreators(tx, token))
  }
  if (trust !== undefined) {
    if (TRUST.list(tx).some(({ value }) => value.name === trust.name && value.id !== trust.id))
      throw nameConflict('trust', trust.name)
    TRUST.put(tx, trust.id, withAllCreators(tx, trust))
  }
  if (signOn !== undefined) {
    for (const { name } of SIGN_ON.list(tx)) SIGN_ON.remove(tx, name)
    SIGN_ON.put(tx, signOn.id, signOn)
  }
  removeEndedSessions(tx)
}

/** Removes the sessions of earlier single sign-on settings, and those beyond a person's limit. */
function removeEndedSessions(tx: StoreTx): void {
  const counts = new Map<string, number>()
  for (const { name, value } of TOKEN.list(tx).toSorted((a, b) => b.value.createdAtMs - a.value.createdAtMs)) {
    if (value.signOnId === undefined) continue
    const count = (counts.get(value.name) ?? 0) + 1
    counts.set(value.name, count)
    if (SIGN_ON.get(tx, value.signOnId) === undefined || count > SESSIONS_PER_PERSON_MAX) TOKEN.remove(tx, name)
  }
}

/** Names the whole chain, since a token in the middle of it may expire and be forgotten. */
function withAllCreators<T extends { readonly creatorIds: readonly string[] }>(view: StoreView, record: T): T {
  const creators = TOKEN.list(view).filter(({ name }) => record.creatorIds.includes(name))
  return {
    ...record,
    creatorIds: creators.flatMap(({ name, value }) => [...value.creatorIds.slice(0, CREATORS_MAX), name]),
  }
}

/**
 * Whoever has stolen an admin's token could otherwise keep access through new credentials. A caller that removes itself
 * or its own creator is rotating a token, so the removal does not spread through the caller.
 */
function removeCreatedWith(tx: StoreTx, ids: readonly string[], callerId = ''): void {
  for (const kind of [TOKEN, TRUST])
    for (const { name, value } of kind.list(tx)) {
      const chain = [...value.creatorIds, name]
      if (chain.slice(chain.indexOf(callerId) + 1).some(id => ids.includes(id))) kind.remove(tx, name)
    }
}

/** Deletes all records of invitations and sessions. Called on key rotation, which invalidates their signed links. */
export function removeInvitations(tx: StoreTx): void {
  for (const { name, value } of TOKEN.list(tx)) if (value.digest.length === 0) TOKEN.remove(tx, name)
}

function nameConflict(command: string, name: string): ShoalError {
  const message = `the name ${name} is taken; choose another, or remove it first: shoal ${command} rm ${name}`
  return new ShoalError('already-exists', 'name-conflict', message)
}
