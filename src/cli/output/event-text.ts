import type { EventMessage } from '../../api/engine/engine-json.ts'
import { printableLine } from '../../base/text/printable.ts'
import { isoTime } from './time-text.ts'

/** `2026-03-01T18:30:00.123456789+01:00 container start 3f2a… (image=busybox, name=web)` */
export function eventText({ time, timeNano, Type, Action = '', Actor }: EventMessage): string {
  const attributes = Object.entries(Actor?.Attributes ?? {})
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, value]) => `${name}=${value}`)
    .join(', ')
  const words = [
    timestampText(time, timeNano),
    Type ?? '',
    Action,
    Actor?.ID ?? '',
    attributes === '' ? '' : `(${attributes})`,
  ]
  return printableLine(words.filter(word => word !== '').join(' '))
}

/** Splits `timeNano` into seconds and nanoseconds as a decimal string, because it is too large for exact arithmetic. */
function timestampText(time: number | undefined, timeNano: number | undefined): string {
  if (timeNano === undefined) return time === undefined ? '' : isoTime(time, '0'.repeat(9))
  const digits = String(timeNano).padStart(10, '0')
  return isoTime(Number(digits.slice(0, -9)), digits.slice(-9))
}
