import { isFloat, type Scalar } from './tree.ts'

const WORDS: ReadonlyMap<string, Scalar> = new Map<string, Scalar>([
  ...['', '~', 'null', 'Null', 'NULL'].map(word => [word, null] as const),
  ...['true', 'True', 'TRUE'].map(word => [word, true] as const),
  ...['false', 'False', 'FALSE'].map(word => [word, false] as const),
  ...['.nan', '.NaN', '.NAN'].map(word => [word, { float: NaN }] as const),
  ...['.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF'].map(word => [word, { float: Infinity }] as const),
  ...['-.inf', '-.Inf', '-.INF'].map(word => [word, { float: -Infinity }] as const),
])
const TIME = '(?<hour>\\d{1,2}):(?<minute>\\d{1,2}):(?<second>\\d{1,2})(?<fraction>\\.\\d*)?'
const DAY = /^(?<year>\d{4})-(?<month>\d{1,2})-(?<day>\d{1,2})(?<rest>.*)$/
const REST = [new RegExp(`^[Tt]${TIME}(?<zone>Z|[-+]\\d\\d:\\d\\d)$`), new RegExp(`^ ${TIME}$`), /^$/]
const INT64_MIN = -(2n ** 63n)
const UINT64_MAX = 2n ** 64n - 1n

/**
 * Resolves an unquoted scalar as Docker does, with the booleans and nulls of YAML 1.2 and the number syntax of Go: 0440
 * and 0o440 are octal, 1_000 is a thousand; yes, no, on and off are strings.
 */
export function plainScalar(source: string): Scalar {
  const word = WORDS.get(source)
  if (word !== undefined) return word
  if (!/^[-+.\d]/.test(source)) return source
  const date = dateOf(source)
  if (date !== undefined) return date
  const digits = source.replaceAll('_', '')
  const whole = wholeNumber(digits)
  if (whole !== undefined && whole >= INT64_MIN && whole <= UINT64_MAX)
    return Number.isSafeInteger(Number(whole)) ? Number(whole) : whole
  if (/^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(digits)) return { float: Number(digits) }
  return source
}

function wholeNumber(text: string): bigint | undefined {
  const match = /^([-+]?)(?:0x([\da-f]+)|0b([01]+)|0o?([0-7]+)|(0|[1-9]\d*))$/i.exec(text)
  if (match === null) return undefined
  const [, sign, hexadecimal, binary, octal, decimal] = match
  const magnitude = BigInt(
    hexadecimal !== undefined
      ? `0x${hexadecimal}`
      : binary !== undefined
        ? `0b${binary}`
        : octal !== undefined
          ? `0o${octal}`
          : (decimal ?? '0'),
  )
  return sign === '-' ? -magnitude : magnitude
}

/**
 * Parses a date with or without a time. Returns both its source text and its text in Go's format, which Docker prints.
 */
function dateOf(source: string): Scalar | undefined {
  const day = DAY.exec(source)?.groups
  const rest = REST.map(pattern => pattern.exec(day?.['rest'] ?? '?')).find(match => match !== null)
  if (day === undefined || rest === undefined) return undefined
  const twoDigits = (part = '0'): string => part.padStart(2, '0')
  const { hour, minute, second, fraction = '', zone = 'Z' } = rest.groups ?? {}
  const date = `${day['year'] ?? ''}-${twoDigits(day['month'])}-${twoDigits(day['day'])}`
  const time = `${twoDigits(hour)}:${twoDigits(minute)}:${twoDigits(second)}`
  const moment = new Date(`${date}T${time}Z`)
  if (Number.isNaN(moment.getTime()) || !moment.toISOString().startsWith(`${date}T${time}`)) return undefined
  const offset = zone.replace(':', '')
  const shift = zone === 'Z' ? '+0000 UTC' : `${offset} ${offset}`
  return { date: source, printed: `${date} ${time}${fraction.replace(/\.?0*$/, '')} ${shift}` }
}

/** A scalar as text for a variable or label, in Docker's format. The Compose specification keeps dates as written. */
export function scalarText(value: Scalar, dialect: 'stack' | 'compose' = 'stack'): string {
  if (value === null) return ''
  if (typeof value !== 'object') return String(value)
  if (isFloat(value)) return floatText(value.float)
  return dialect === 'stack' ? value.printed : value.date
}

/** Go's format for floats: small and large ones have an exponent of two digits. */
function floatText(float: number): string {
  if (Number.isNaN(float)) return 'NaN'
  if (!Number.isFinite(float)) return float > 0 ? '+Inf' : '-Inf'
  const magnitude = Math.abs(float)
  if (magnitude === 0 || (magnitude >= 1e-4 && magnitude < 1e21)) return Object.is(float, -0) ? '-0' : String(float)
  return float.toExponential().replace(/e([-+])(\d)$/, 'e$10$2')
}
