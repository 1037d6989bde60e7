/** Numbers from here on are Unix times, which some registries send, and not delays. */
const UNIX_TIME_MIN = 1_000_000_000

/** The delay that a Retry-After header asks for. The header holds seconds or a date. */
export function retryAfterMsOf(header: unknown, nowMs: number): number | undefined {
  if (typeof header !== 'string') return undefined
  const seconds = /^\d+(?:\.\d+)?$/.test(header) ? Number(header) : NaN
  const delayMs = seconds < UNIX_TIME_MIN ? seconds * 1_000 : (seconds * 1_000 || Date.parse(header)) - nowMs
  return Number.isNaN(delayMs) ? undefined : Math.max(0, delayMs)
}
