import type { HttpStep, Rate, RequestSource, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { directResponseRules } from './rule-helpers.ts'

/** The longest duration that HAProxy accepts. */
const HAPROXY_DURATION_MAX_MS = 2 ** 31 - 1
const TRACKED_CLIENTS_PER_ROUTE_MAX = 100_000
/** The HAProxy stick counters available for limits. Basic auth uses counter 1. */
const STICK_COUNTERS = [0, 2]
/** Maximum span of a token bucket in ticks: a small part of the stored 32 bits, so that wraparound can be detected. */
const TOKEN_BUCKET_TICKS_MAX = 2 ** 28
const TICKS_MASK = 2 ** 32 - 1
/** How far the clocks of threads may differ. */
const THREAD_CLOCK_SKEW_US = 1_000_000

type LimitStep = StepOf<'rate' | 'inFlight'>

export function isLimitStep(step: HttpStep): step is LimitStep {
  return step.kind === 'rate' || step.kind === 'inFlight'
}

/** The stick table for a route's limits. A backend can have only one, so keys are prefixed with the counter number. */
export function limiterTable(limiters: readonly LimitStep[]): readonly string[] {
  if (limiters.length === 0) return []
  const fillsMs = limiters.map(step => (step.kind === 'rate' ? (step.periodMs * step.burst) / step.requests : 0))
  const expireMs = Math.min(Math.ceil(Math.max(...fillsMs)) + 1_000, HAPROXY_DURATION_MAX_MS)
  return [
    `stick-table type binary len 20 size ${TRACKED_CLIENTS_PER_ROUTE_MAX} expire ${expireMs}ms store gpt0,conn_cur`,
  ]
}

/**
 * Rules for one rate or concurrency limit.
 * @param at the limit's index among the route's limits
 */
export function limiterRules(step: LimitStep, at: number): readonly string[] {
  const counter = STICK_COUNTERS[at]
  if (counter === undefined) throw new RangeError(`a route has at most ${STICK_COUNTERS.length} limits on requests`)
  return [
    `http-request set-var-fmt(txn.subject) '${counter} %[${clientKeyExpression(step.per)}]'`,
    `http-request track-sc${counter} var(txn.subject),sha1`,
    ...(step.kind === 'rate'
      ? bucketRules(step, counter)
      : directResponseRules(
          429,
          'Too many requests at once. Try again later.',
          `{ sc_conn_cur(${counter}) gt ${step.max} }`,
        )),
  ]
}

/**
 * The expression that identifies a client. IPv6 clients default to their /64, since a subscriber has a whole prefix.
 */
function clientKeyExpression(per: RequestSource = { ipv6Prefix: 64 }): string {
  return 'header' in per ? `req.fhdr(${per.header},1)` : `src,ipmask(32,${per.ipv6Prefix})`
}

/**
 * A token bucket, stored as the time at which it is full again (GCRA). Only requests that pass move that time.
 * HAProxy's own rates count refused ones too, and would shut out a client for as long as it is somewhat too fast.
 */
function bucketRules({ requests, periodMs, burst }: Rate, counter: number): readonly string[] {
  const intervalUs = Math.min(periodMs / requests, HAPROXY_DURATION_MAX_MS) * 1_000
  const fillUs = Math.min(intervalUs * burst, HAPROXY_DURATION_MAX_MS * 1_000)
  const tickUs = Math.ceil(fillUs / TOKEN_BUCKET_TICKS_MAX)
  const ticks = (us: number): number => Math.round(us / tickUs)
  const interval = Math.max(1, ticks(intervalUs))
  // Tolerance for slightly early requests. Traefik delays such a request; here it passes immediately.
  const slackUs = Math.min(intervalUs / 2, 500_000)
  const aheadMax = Math.min(interval * (burst - 1), 2 * TOKEN_BUCKET_TICKS_MAX) + ticks(slackUs)
  const retryS = Math.min(Math.ceil(intervalUs / 1_000_000), 3_600)
  return [
    `http-request set-var(txn.now) date(0,us),div(${tickUs})`,
    `http-request set-var(txn.ahead) sc_get_gpt0(${counter}),sub(txn.now),and(${TICKS_MASK})`,
    `http-request set-var(txn.ahead) int(0) if { sc_get_gpt0(${counter}) eq 0 } || ` +
      `{ var(txn.ahead) -m int gt ${aheadMax + interval + ticks(THREAD_CLOCK_SKEW_US)} }`,
    ...directResponseRules(
      429,
      'Too many requests. Try again later.',
      `{ var(txn.ahead) -m int gt ${aheadMax} }`,
      ` hdr Retry-After ${retryS}`,
    ),
    `http-request sc-set-gpt0(${counter}) var(txn.now),add(txn.ahead),add(${interval}),and(${TICKS_MASK})`,
  ]
}

/** Enables the Lua filter that counts a body of unknown length, and closes the connection at the size limit. */
export function bodyFilter(limits: readonly StepOf<'bodyMax'>[]): readonly string[] {
  if (limits.length === 0) return []
  const max = Math.min(...limits.map(({ bytes }) => bytes))
  return ['filter lua.body_limit', `http-request set-var(txn.body_max) int(${max})`]
}

export function bodySizeLimitRules({ bytes }: StepOf<'bodyMax'>, number: number): readonly string[] {
  return [
    // Record the step, so that the filter's error response passes through only the earlier middlewares.
    `http-request set-var(txn.body_step) int(${number}) if { var(txn.body_max) -m int eq ${bytes} }`,
    ...directResponseRules(413, 'The request is too large.', `{ req.hdr_val(content-length) gt ${bytes} }`),
  ]
}
