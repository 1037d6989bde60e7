import { messageOf } from '../../base/errors.ts'
import type { LogFields } from '../../base/logger.ts'

/** A line that keeps coming is written again after a minute, then at doubling intervals. */
const QUIET_FIRST_MS = 60_000
const QUIET_MAX_MS = 3_600_000
const LINES_MAX = 1_000
const KEY_LENGTH_MAX = 1_000
/** Fields in which the attempts of one retry loop differ. */
const VARYING = /Ms$|^attempts?$/

interface Seen {
  readonly writtenAtMs: number
  readonly quietMs: number
  lastAtMs: number
  skipped: number
}

/** Keeps a failure that repeats, in a retry loop or with each connection, from filling the log. */
export class RepeatFilter {
  readonly #nowMs: () => number
  /** Oldest first. */
  readonly #seen = new Map<string, Seen>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** @returns undefined if the line is to be skipped, else how often it was skipped since it was last written */
  admit(message: string, fields: LogFields): number | undefined {
    const key = keyOf(message, fields)
    const nowMs = this.#nowMs()
    const seen = this.#seen.get(key)
    const isOngoing = seen !== undefined && nowMs - seen.lastAtMs < QUIET_FIRST_MS
    if (isOngoing && nowMs - seen.writtenAtMs < seen.quietMs) {
      seen.lastAtMs = nowMs
      seen.skipped++
      return undefined
    }
    const quietMs = isOngoing ? Math.min(2 * seen.quietMs, QUIET_MAX_MS) : QUIET_FIRST_MS
    this.#seen.delete(key)
    this.#seen.set(key, { writtenAtMs: nowMs, quietMs, lastAtMs: nowMs, skipped: 0 })
    const [oldest] = this.#seen.keys()
    if (this.#seen.size > LINES_MAX && oldest !== undefined) this.#seen.delete(oldest)
    return seen?.skipped ?? 0
  }
}

function keyOf(message: string, fields: LogFields): string {
  const values = Object.entries(fields).flatMap(([name, value]) => (VARYING.test(name) ? [] : textOf(value)))
  return [message, ...values].join('\n').slice(0, KEY_LENGTH_MAX)
}

function textOf(value: unknown): string {
  if (typeof value !== 'object' || value instanceof Error) return messageOf(value)
  try {
    return JSON.stringify(value)
  } catch {
    // A cycle or a bigint: the other fields tell lines apart.
    return ''
  }
}
