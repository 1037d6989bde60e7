const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

/** The ranges of load history: `steps` samples, `stepMs` apart. In ranges longer than an hour, samples are averages. */
export const LOAD_RANGES = {
  '1h': { stepMs: 10_000, steps: 360 },
  '24h': { stepMs: 5 * MINUTE_MS, steps: 288 },
  '7d': { stepMs: HOUR_MS, steps: 168 },
  '14d': { stepMs: HOUR_MS, steps: 336 },
} as const

export type LoadRange = keyof typeof LOAD_RANGES
/** The ranges that nodes store on disk, for all keys except tasks. */
export type KeptRange = Exclude<LoadRange, '1h'>

function isLoadRange(value: unknown): value is LoadRange {
  return typeof value === 'string' && Object.hasOwn(LOAD_RANGES, value)
}

/** Why this range is unavailable for these keys; undefined if it is available. */
export function rangeFault(range: unknown, keys: readonly string[]): string | undefined {
  if (!isLoadRange(range)) return `range must be one of ${Object.keys(LOAD_RANGES).join(', ')}`
  if (range === '1h' || !keys.some(key => key.startsWith('task:'))) return undefined
  return 'the load of a task is kept for an hour: ask for that of its service'
}
