import { parseDurationNs } from '../../../base/duration.ts'
import { ShoalError } from '../../../base/errors.ts'
import { NS_PER_MS } from '../defaults.ts'
import { invalidSpec } from '../validate-annotations.ts'

export type Labels = Readonly<Record<string, string>>

/** Go's strconv.ParseBool. */
const TRUE = /^(?:1|t|T|TRUE|true|True)$/
const FALSE = /^(?:0|f|F|FALSE|false|False)$/

/** @throws ShoalError `invalid-spec` unless the value is true or false */
export function flagLabel(labels: Labels, name: string, defaultValue: boolean): boolean {
  const text = labels[name]?.trim()
  if (text === undefined) return defaultValue
  if (TRUE.test(text)) return true
  if (FALSE.test(text)) return false
  throw badLabel(labels, name, 'true or false')
}

/** @throws ShoalError `invalid-spec` unless the value is a whole number, `least` or more */
export function countLabel(labels: Labels, name: string, least: number): number | undefined {
  const text = labels[name]?.trim()
  if (text === undefined) return undefined
  const count = /^\d{1,9}$/.test(text) ? Number(text) : -1
  if (count < least) throw badLabel(labels, name, `a number of ${least} or more`)
  return count
}

/** @throws ShoalError `invalid-spec` unless the value is a Go duration, 0 or more */
export function durationLabelMs(labels: Labels, name: string): number | undefined {
  const text = labels[name]?.trim()
  if (text === undefined) return undefined
  const durationNs = parseDurationNs(text)
  if (durationNs === undefined || durationNs < 0) throw badLabel(labels, name, 'a duration such as 90s or 1h30m')
  return durationNs / NS_PER_MS
}

/** The result of `read`, or the message if it throws a ShoalError. Other errors propagate. */
export function orReason<T>(read: () => T): T | string {
  try {
    return read()
  } catch (error) {
    if (error instanceof ShoalError) return error.message
    throw error
  }
}

export function badLabel(labels: Labels, name: string, expected: string): Error {
  return invalidSpec(`label ${name}: "${labels[name] ?? ''}" is not ${expected}`)
}
