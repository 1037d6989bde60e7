import type { ExchangedToken } from '../../../api/engine/access-json.ts'
import type { AccessState, Trust } from '../../../api/generated/access.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { signGrant } from '../../../dashboard/gate/grants.ts'
import { timeText } from '../../../http/convert/json-value.ts'
import { claimValues, matchesAll, type Claims } from './claims.ts'
import { badToken, type OidcIssuers } from './issuers.ts'

const CLAIM_TEXT_LENGTH_MAX = 200

export interface ExchangeInput {
  readonly idToken: string
  /** The HTTPS origin that received the request, which is the default audience. */
  readonly origin: string
  readonly nowMs: number
}

/**
 * Exchanges a CI job's OIDC token for a signed deployer token, valid for the stacks of all matching trusts. Nothing is
 * stored.
 * @throws ShoalError `bad-id-token` (unauthenticated), `issuer-failed`
 */
export async function exchangeToken(
  issuers: OidcIssuers,
  { key, trusts }: AccessState,
  { idToken, origin, nowMs }: ExchangeInput,
): Promise<ExchangedToken> {
  const issuer = issuers.issuerOf(idToken)
  // Check that the issuer is trusted before contacting it, or a forged token could make the daemon call any URL.
  const ofIssuer = trusts.filter(trust => trust.issuer === issuer)
  if (ofIssuer.length === 0)
    throw badToken(`its issuer ${toShortPrintableLine(issuer)} is not trusted; see "shoal trust add"`)
  const claims = await issuers.verify(idToken, issuer)
  const audiences = claimValues(claims, 'aud').map(withoutTrailingSlash)
  const addressed = ofIssuer.filter(({ audience }) => audiences.includes(withoutTrailingSlash(audience || origin)))
  if (addressed.length === 0)
    throw badToken(
      `its audience is ${toShortPrintableLine(audiences.join(', '))}, not ${origin} or the one that the trust names`,
    )
  const matched = addressed.filter(trust => matchesAll(trust.claims, claims))
  if (matched.length === 0) throw badToken(`no trust matches ${describeComparedClaims(addressed, claims)}`)
  const untilMs = nowMs + Math.min(...matched.map(({ lifetimeMs }) => lifetimeMs))
  const stacks = [...new Set(matched.flatMap(trust => trust.stacks))]
  const grant = {
    name: auditNameOf(claims),
    role: 'deployer',
    untilMs,
    stacks,
    ids: matched.map(({ id }) => id),
  } as const
  return { Token: signGrant(key, 'session', grant), Stacks: stacks, ExpiresAt: timeText(untilMs) }
}

/** Describes the token's claims for an error message, without revealing the values that the trusts expect. */
function describeComparedClaims(trusts: readonly Trust[], claims: Claims): string {
  const names = new Set(trusts.flatMap(trust => Object.keys(trust.claims)))
  const values = [...names]
    .map(name => `${name}=${toShortPrintableLine(claimValues(claims, name).join()) || '(none)'}`)
    .join(' ')
  const isComplete = [...names].every(name => claimValues(claims, name).length > 0)
  return isComplete ? values : `${values}; the job's claims are ${printableLine(Object.keys(claims).join(', '))}`
}

/** The caller's name for the audit log: repository and run id, from GitHub's or GitLab's claims. */
function auditNameOf(claims: Claims): string {
  const first = (...names: readonly string[]): string | undefined => names.flatMap(name => claimValues(claims, name))[0]
  const run = first('run_id', 'pipeline_id')
  return toShortPrintableLine(
    `${first('repository', 'project_path', 'sub') ?? 'unknown'}${run === undefined ? '' : `#${run}`}`,
  )
}

function withoutTrailingSlash(text: string): string {
  return text.replace(/\/$/, '')
}

function toShortPrintableLine(text: string): string {
  return printableLine(text).slice(0, CLAIM_TEXT_LENGTH_MAX)
}
