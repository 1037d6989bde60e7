import { parseDurationNs } from '../../base/duration.ts'
import { ShoalError } from '../../base/errors.ts'
import { parseTimestampMs } from '../../base/timestamp.ts'

/** Filter values by filter name, as in `?filters=` and `--filter`. */
export type Filters = Readonly<Record<string, readonly string[]>>

/**
 * Parses the filter `until`: seconds since the epoch, a Go duration before now ("1.5h"), or a date.
 * @returns milliseconds since the epoch
 * @throws ShoalError `invalid-filter`
 */
export function untilMs(text: string, nowMs: number): number {
  if (/^-?\d+(\.\d+)?$/.test(text)) return Number(text) * 1000
  const agoNs = parseDurationNs(text)
  if (agoNs !== undefined) return nowMs - agoNs / 1e6
  const atMs = parseTimestampMs(text)
  if (atMs !== undefined) return atMs
  const message = `failed to parse value as time or duration: ${JSON.stringify(text.slice(0, 100))}`
  throw new ShoalError('invalid-argument', 'invalid-filter', message)
}

/**
 * Checks `until` before a prune looks at any object, so that a typo is refused also when there is nothing to remove.
 * @throws ShoalError `invalid-filter`
 */
export function checkUntil({ until = [] }: Filters): void {
  if (until.length > 1)
    throw new ShoalError('invalid-argument', 'invalid-filter', 'more than one until filter specified')
  for (const text of until) untilMs(text, 0)
}
