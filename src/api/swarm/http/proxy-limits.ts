import { parseBinarySize } from '../../../base/human-size.ts'
import type { HttpLimits } from '../../generated/dispatcher.ts'
import type { Labels } from '../labels/label-values.ts'
import { badValue, type Label } from './http-values.ts'
import { readTimeout, TIMEOUT_MAX_MS } from './own-transport.ts'

const HEADER_KIB_MIN = 16
/** Upper bound for the configured header size, because each in-flight request holds buffers of that size. */
const HEADER_KIB_MAX = 256

/** Cluster labels with timeouts and sizes for all routes. */
export const LIMIT_LABELS = {
  keepAliveMs: 'shoal.http.keep-alive',
  headerTimeoutMs: 'shoal.http.header-timeout',
  clientTimeoutMs: 'shoal.http.client-timeout',
  connectTimeoutMs: 'shoal.http.connect-timeout',
  drainTimeoutMs: 'shoal.http.drain-timeout',
  shutdownDelayMs: 'shoal.http.shutdown-delay',
  headerBytes: 'shoal.http.header-size',
} as const satisfies Record<keyof HttpLimits, string>

const DEFAULTS: HttpLimits = {
  // Traefik's default. Longer than that of most load balancers and clients, so that they close first.
  keepAliveMs: 180_000,
  headerTimeoutMs: 60_000,
  clientTimeoutMs: 3_600_000,
  connectTimeoutMs: 30_000,
  drainTimeoutMs: TIMEOUT_MAX_MS,
  shutdownDelayMs: 15_000,
  headerBytes: 65_536,
}

/**
 * Reads the limits from the cluster's labels. An absent or empty label gives 0, which stands for the default.
 * @throws ShoalError `invalid-spec`
 */
export function readLimits(labels: Labels): HttpLimits {
  return eachLimit(limit => {
    const label = { name: LIMIT_LABELS[limit], value: labels[LIMIT_LABELS[limit]] ?? '' }
    if (label.value === '') return 0
    return limit === 'headerBytes' ? readHeaderSize(label) : readTimeout(label)
  })
}

export function limitsOrDefaults(limits: HttpLimits | undefined): HttpLimits {
  return eachLimit(limit => limits?.[limit] || DEFAULTS[limit])
}

function eachLimit(valueOf: (limit: keyof HttpLimits) => number): HttpLimits {
  const limits = Object.keys(DEFAULTS) as (keyof HttpLimits)[]
  return { ...DEFAULTS, ...Object.fromEntries(limits.map(limit => [limit, valueOf(limit)])) }
}

function readHeaderSize(label: Label): number {
  const kib = Math.ceil((parseBinarySize(label.value.trim()) ?? 0) / 1_024)
  if (kib < HEADER_KIB_MIN || kib > HEADER_KIB_MAX)
    throw badValue(label, `a size from ${HEADER_KIB_MIN}k to ${HEADER_KIB_MAX}k`)
  return kib * 1_024
}
