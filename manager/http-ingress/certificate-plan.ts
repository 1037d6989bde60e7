import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { HttpCertificate, Secret } from '../../src/api/swarm/objects.ts'
import { delayAfter } from '../../src/base/backoff.ts'
import type { StoreView } from '../store/object-store.ts'

const SECOND_MS = 1_000
const MINUTE_MS = 60 * SECOND_MS
const HOUR_MS = 60 * MINUTE_MS
/** First failures are often names that were only just entered into DNS, or nodes that do not listen yet. */
const FIRST_PAUSES_MS = [10 * SECOND_MS, 30 * SECOND_MS, MINUTE_MS, 2 * MINUTE_MS]
/** Let's Encrypt forgives a failure in this time, after five at once. */
const NEXT_PAUSE_MS = 12 * MINUTE_MS
const PAUSE_MAX_MS = 12 * HOUR_MS
/** So many failures take a week. After that, Let's Encrypt wants at most one a day. */
const FAILURES_OF_A_WEEK = 23
const LATE_PAUSE_MS = 24 * HOUR_MS
/** Part of the lifetime after which a certificate is renewed, whatever the lifetime is. */
const RENEW_AFTER = 2 / 3
/** Spreads the renewals of certificates that were ordered together. */
const SPREAD = 1 / 20

type Objects = Pick<StoreView, 'list'>

/** An order that is due. */
export interface DueOrder {
  readonly host: string
  /** Absent: the first order. */
  readonly secret: Secret | undefined
}

/** Hosts whose routes want a certificate of the cluster's authority. */
export function wantedHosts(view: Objects, routes: ServiceRoutes): ReadonlySet<string> {
  const hosts = new Set<string>()
  for (const service of view.list('service'))
    for (const { host, tls } of routes.of(service)) if (tls === 'auto' && !host.startsWith('*')) hosts.add(host)
  return hosts
}

/**
 * Certificates that must be ordered now, those that serve nobody yet first.
 * @param directory of the authority; the certificates of another one are replaced
 */
export function dueOrders(view: Objects, routes: ServiceRoutes, directory: string, nowMs: number): readonly DueOrder[] {
  const known = new Map<string, Secret>()
  for (const secret of view.list('secret')) {
    const { certificate } = secret
    if (certificate === undefined) continue
    if (isAccountPaused(certificate, directory, nowMs)) return []
    known.set(certificate.host, secret)
  }
  const due: DueOrder[] = []
  for (const host of wantedHosts(view, routes)) {
    const secret = known.get(host)
    if (secret?.certificate === undefined || isDue(secret.certificate, directory, nowMs)) due.push({ host, secret })
  }
  const notAfter = ({ secret }: DueOrder): number => secret?.certificate?.notAfterMs ?? 0
  return due.sort((a, b) => notAfter(a) - notAfter(b))
}

/** Certificates without a route that have ended. Until then a service that comes back finds its own again. */
export function endedCertificates(view: Objects, routes: ServiceRoutes, nowMs: number): readonly Secret[] {
  const ended = view
    .list('secret')
    .filter(({ certificate }) => certificate !== undefined && nowMs >= lastUseMs(certificate))
  if (ended.length === 0) return []
  const wanted = wantedHosts(view, routes)
  return ended.filter(({ certificate }) => !wanted.has(certificate?.host ?? ''))
}

/** The pause after a failure outlasts the route, or removing and creating a service would end it. */
function lastUseMs({ notAfterMs, nextTryMs }: HttpCertificate): number {
  return Math.max(notAfterMs, nextTryMs)
}

function isDue(certificate: HttpCertificate, directory: string, nowMs: number): boolean {
  const { host, notBeforeMs, notAfterMs, nextTryMs, failures } = certificate
  if (isOfAnother(certificate, directory)) return true
  if (failures > 0) return nowMs >= nextTryMs
  const age = (nowMs - notBeforeMs) / (notAfterMs - notBeforeMs)
  return age >= RENEW_AFTER && age >= RENEW_AFTER + SPREAD * fraction(host)
}

function isOfAnother(certificate: HttpCertificate, directory: string): boolean {
  return (certificate.directory ?? directory) !== directory
}

/** Whether the authority takes no order of the account before the next try, whatever the host. */
function isAccountPaused(certificate: HttpCertificate, directory: string, nowMs: number): boolean {
  if (nowMs >= certificate.nextTryMs || isOfAnother(certificate, directory)) return false
  const { error } = certificate
  return /too many new orders/i.test(error) && nowMs < (retryTimeOf(error) ?? 0)
}

/** A number from 0 to 1 that differs between hosts and is the same on every manager. */
function fraction(text: string): number {
  let sum = 0
  for (const character of text) sum = (sum * 31 + (character.codePointAt(0) ?? 0)) % 1_000_003
  return sum / 1_000_003
}

/** Status after a failed order. Authorities count failures, so the pauses grow. */
export function afterFailure(
  host: string,
  before: HttpCertificate | undefined,
  failure: { readonly directory: string; readonly error: string; readonly nowMs: number },
): HttpCertificate {
  const { directory, error, nowMs } = failure
  const isFirst = before === undefined || isOfAnother(before, directory)
  const failures = isFirst ? 1 : before.failures + 1
  return {
    host,
    notBeforeMs: before?.notBeforeMs ?? 0,
    notAfterMs: before?.notAfterMs ?? 0,
    nextTryMs: Math.max(nowMs + pauseAfter(failures), retryTimeOf(error) ?? 0),
    failures,
    error,
    directory,
  }
}

function pauseAfter(failures: number): number {
  const first = FIRST_PAUSES_MS[failures - 1]
  if (first !== undefined) return first
  if (failures > FAILURES_OF_A_WEEK) return LATE_PAUSE_MS
  return delayAfter(failures - FIRST_PAUSES_MS.length, { baseMs: NEXT_PAUSE_MS, maxMs: PAUSE_MAX_MS })
}

/** Let's Encrypt names the time in its message: "retry after 2026-12-24 20:00:00 UTC". */
function retryTimeOf(error: string): number | undefined {
  const [, day, time] = /retry after (\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)/i.exec(error) ?? []
  return day === undefined ? undefined : Date.parse(`${day}T${time}Z`)
}
