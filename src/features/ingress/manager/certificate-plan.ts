import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { HttpCertificate, Secret } from '../../../api/generated/objects.ts'
import { isWildcard, wildcardOver } from '../../../api/swarm/http/certificate-names.ts'
import {
  coversNames,
  fractionOf,
  isFromOtherDirectory,
  newOrderLimit,
  renewalTimeMs,
  retryTimeOf,
} from '../../../api/swarm/http/certificate-status.ts'
import type { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import type { RefusalCause, RenewalInfo } from '../../../base/certificate-authority.ts'

const SECOND_MS = 1_000
const MINUTE_MS = 60 * SECOND_MS
const HOUR_MS = 60 * MINUTE_MS
/** Short delays for the first retries: early failures often mean a fresh DNS record, or nodes not listening yet. */
const FIRST_BACKOFFS_MS = [10 * SECOND_MS, 30 * SECOND_MS, MINUTE_MS, 2 * MINUTE_MS]
/** Base of the exponential backoff. After a burst of five, Let's Encrypt allows one failure in this interval. */
const BACKOFF_BASE_MS = 12 * MINUTE_MS
const BACKOFF_MAX_MS = 12 * HOUR_MS
/** Number of failures after a week of retries. From then on, Let's Encrypt wants at most one attempt a day. */
const FAILURES_BEFORE_DAILY_BACKOFF = 23
const DAILY_BACKOFF_MS = 24 * HOUR_MS
/** Cap on the CA's Retry-After: the longest rate limit window of Let's Encrypt. */
const RETRY_AFTER_MAX_MS = 7 * 24 * HOUR_MS
/** Interval between requests for a certificate's renewal window (RFC 9773, 4.3). */
const RENEWAL_INFO_INTERVAL = { minMs: MINUTE_MS, defaultMs: 6 * HOUR_MS, maxMs: 24 * HOUR_MS }
const ERROR_LENGTH_MAX = 1_000

type StoreReader = Pick<StoreView, 'list' | 'cluster'>

/** A certificate that must be ordered now. */
export interface DueOrder {
  readonly host: string
  /** The secret that stores the certificate and its status; undefined before the first order. */
  readonly secret: Secret | undefined
  /** The host has had a certificate. */
  readonly isRenewal: boolean
}

export interface OrderFailure {
  readonly directory: string
  readonly error: string
  readonly nowMs: number
  readonly cause?: RefusalCause | undefined
  readonly retryAfterMs?: number | undefined
  /** Fingerprint of the ACME settings that the order used; see `acmeSettingsFingerprint`. */
  readonly settings?: string
}

/** Hosts that need their own ACME certificate, because no wildcard certificate covers them. */
export function hostsNeedingCertificates(view: StoreReader, routes: ServiceRoutes, nowMs: number): ReadonlySet<string> {
  const routed = autoTlsHosts(view, routes)
  const known = secretsByHost(view)
  const isUnderWildcard = (host: string): boolean => {
    const status = known.get(wildcardOver(host))?.certificate
    // A host also counts as covered while the wildcard's first order is pending.
    return coversNames(status, nowMs) || (routed.has(wildcardOver(host)) && (status?.failures ?? 0) === 0)
  }
  return new Set([...routed].filter(host => isWildcard(host) || !isUnderWildcard(host)))
}

/**
 * The certificates to order now, sorted by earliest expiry and then by fewest failures.
 * @param directory the CA's directory URL; certificates from another CA are replaced
 * @param settings see `acmeSettingsFingerprint`
 */
export function dueOrders(
  view: StoreReader,
  routes: ServiceRoutes,
  directory: string,
  nowMs: number,
  settings?: string,
): readonly DueOrder[] {
  const known = secretsByHost(view)
  const statuses = [...known.values()].flatMap(({ certificate }) => certificate ?? [])
  const takesNewNames = newOrderLimit(statuses, directory, nowMs) === undefined
  const due: DueOrder[] = []
  for (const host of hostsNeedingCertificates(view, routes, nowMs)) {
    const secret = known.get(host)
    const status = secret?.certificate
    const isRenewal = (status?.notAfterMs ?? 0) > 0
    if ((isRenewal || takesNewNames) && (status === undefined || isOrderDue(status, directory, nowMs, settings)))
      due.push({ host, secret, isRenewal })
  }
  const of = ({ secret }: DueOrder, key: 'notAfterMs' | 'failures'): number => secret?.certificate?.[key] ?? 0
  return due.sort((a, b) => of(a, 'notAfterMs') - of(b, 'notAfterMs') || of(a, 'failures') - of(b, 'failures'))
}

/** Valid certificates in use whose renewal window (ACME Renewal Information) must be fetched now. */
export function dueRenewalChecks(
  view: StoreReader,
  routes: ServiceRoutes,
  directory: string,
  nowMs: number,
): readonly Secret[] {
  const due = view.list('secret').filter(({ certificate: status }) => {
    if (status === undefined || status.failures > 0 || isFromOtherDirectory(status, directory)) return false
    return nowMs >= (status.nextInfoMs ?? 0) && nowMs < renewalTimeMs(status)
  })
  if (due.length === 0) return []
  const wanted = hostsNeedingCertificates(view, routes, nowMs)
  return due.filter(({ certificate }) => wanted.has(certificate?.host ?? ''))
}

/**
 * The certificates to delete. A certificate without a route is kept until it expires, in case its service returns. A
 * certificate covered by a wildcard is deleted when its renewal is due, since HAProxy would prefer it to the wildcard
 * even after expiry.
 * @param directory the CA's directory URL; a wildcard from another CA is deleted if no route renews it
 */
export function obsoleteCertificates(
  view: StoreReader,
  routes: ServiceRoutes,
  nowMs: number,
  directory?: string,
): readonly Secret[] {
  const known = secretsByHost(view)
  const isStale = (status: HttpCertificate): boolean =>
    directory !== undefined && isFromOtherDirectory(status, directory)
  const isReplaced = (status: HttpCertificate): boolean =>
    isWildcard(status.host)
      ? isStale(status)
      : coversNames(known.get(wildcardOver(status.host))?.certificate, nowMs) &&
        (isStale(status) || nowMs >= renewalTimeMs(status))
  const obsolete = view
    .list('secret')
    .filter(({ certificate: status }) => status !== undefined && (nowMs >= retainUntilMs(status) || isReplaced(status)))
  if (obsolete.length === 0) return []
  const wanted = hostsNeedingCertificates(view, routes, nowMs)
  return obsolete.filter(({ certificate }) => !wanted.has(certificate?.host ?? ''))
}

/** The certificate's status after a failed order. Retries back off, because CAs rate-limit failures. */
export function statusAfterFailure(
  host: string,
  before: HttpCertificate | undefined,
  failure: OrderFailure,
): HttpCertificate {
  const { directory, error, nowMs, retryAfterMs, settings } = failure
  const isFirst = before === undefined || isFromOtherDirectory(before, directory) || hasNewSettings(before, settings)
  const failures = isFirst ? 1 : before.failures + 1
  const askedMs = retryAfterMs === undefined ? retryTimeOf(error) : nowMs + retryAfterMs
  const limitedUntilMs = askedMs === undefined ? undefined : Math.min(askedMs, nowMs + RETRY_AFTER_MAX_MS)
  const cause = limitedUntilMs === undefined ? failure.cause : 'limit'
  return {
    host,
    notBeforeMs: before?.notBeforeMs ?? 0,
    notAfterMs: before?.notAfterMs ?? 0,
    nextTryMs: Math.max(nowMs + backoffAfter(failures), limitedUntilMs ?? 0),
    failures,
    error: error.slice(0, ERROR_LENGTH_MAX),
    directory,
    ...(cause === undefined ? {} : { cause }),
    ...(settings === undefined ? {} : { settings }),
    ...(limitedUntilMs === undefined ? {} : { limitedUntilMs }),
  }
}

/**
 * The certificate's status after fetching its renewal window. If the CA gave none, the previous window still applies.
 */
export function statusAfterRenewalInfo(
  status: HttpCertificate,
  info: Partial<RenewalInfo>,
  nowMs: number,
): HttpCertificate {
  const { startMs, endMs, retryAfterMs = RENEWAL_INFO_INTERVAL.defaultMs } = info
  const nextInfoMs = nowMs + Math.min(Math.max(retryAfterMs, RENEWAL_INFO_INTERVAL.minMs), RENEWAL_INFO_INTERVAL.maxMs)
  if (startMs === undefined || endMs === undefined) return { ...status, nextInfoMs }
  // Pick a stable point in the window: a new random draw at each request would favour the window's start.
  const fraction = fractionOf(`${status.notAfterMs} ${status.host}`)
  return { ...status, nextInfoMs, renewAtMs: Math.round(startMs + (endMs - startMs) * fraction) }
}

function autoTlsHosts(view: StoreReader, routes: ServiceRoutes): ReadonlySet<string> {
  const served = routes.allServed(view.list('service'), view.cluster())
  return new Set(served.flatMap(({ host, tls }) => (tls === 'auto' ? [host] : [])))
}

function secretsByHost(view: StoreReader): ReadonlyMap<string, Secret> {
  const known = new Map<string, Secret>()
  for (const secret of view.list('secret'))
    if (secret.certificate !== undefined) known.set(secret.certificate.host, secret)
  return known
}

/** How long a certificate without a route is kept. Includes the backoff, so recreating a service cannot reset that. */
function retainUntilMs({ notAfterMs, nextTryMs }: HttpCertificate): number {
  return Math.max(notAfterMs, nextTryMs)
}

function isOrderDue(status: HttpCertificate, directory: string, nowMs: number, settings: string | undefined): boolean {
  if (isFromOtherDirectory(status, directory)) return true
  if (status.failures === 0) return nowMs >= renewalTimeMs(status)
  return nowMs >= status.nextTryMs || (status.cause !== 'limit' && hasNewSettings(status, settings))
}

function hasNewSettings(status: HttpCertificate, settings: string | undefined): boolean {
  return status.settings !== undefined && settings !== undefined && status.settings !== settings
}

function backoffAfter(failures: number): number {
  const first = FIRST_BACKOFFS_MS[failures - 1]
  if (first !== undefined) return first
  if (failures > FAILURES_BEFORE_DAILY_BACKOFF) return DAILY_BACKOFF_MS
  return delayAfter(failures - FIRST_BACKOFFS_MS.length, { baseMs: BACKOFF_BASE_MS, maxMs: BACKOFF_MAX_MS })
}
