import { parseDurationNs } from '../../base/duration.ts'
import { ShoalError } from '../../base/errors.ts'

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
  // dockerd takes a time without minutes.
  const atMs = Date.parse(text.replace(/T\d\d(?=$|[Z+-])/, '$&:00'))
  if (!Number.isNaN(atMs)) return atMs
  const message = `failed to parse value as time or duration: ${JSON.stringify(text.slice(0, 100))}`
  throw new ShoalError('invalid-argument', 'invalid-filter', message)
}
