/** Number of digits that JavaScript prints exactly. */
const DIGITS_MAX = 100
/**
 * %g uses scientific notation for exponents below this one, and for exponents that reach the precision
 * (SHORTEST_PRECISION if none is given).
 */
const EXPONENT_MIN = -4
const SHORTEST_PRECISION = 6

/** Decimal digits d.ddd × 10^exponent, without the point. */
interface Decimal {
  readonly digits: string
  readonly exponent: number
}

/** Formats a non-negative number as Go's verbs e, f and g do. Without a precision, %g prints the shortest form. */
export function formatFloat(value: number, verb: string, precision: number | undefined): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : '+Inf'
  switch (verb) {
    case 'e':
    case 'E': {
      const text = withExponent(rounded(value, (precision ?? 6) + 1), precision ?? 6)
      return verb === 'E' ? text.toUpperCase() : text
    }
    case 'f':
    case 'F': {
      const exponent = value === 0 ? 0 : decimal(value.toExponential(DIGITS_MAX)).exponent
      return withPoint(rounded(value, exponent + 1 + (precision ?? 6)), precision ?? 6)
    }
    default: {
      const text = general(value, precision)
      return verb === 'G' ? text.toUpperCase() : text
    }
  }
}

function general(value: number, precision: number | undefined): string {
  const places = Math.max(precision ?? SHORTEST_PRECISION, 1)
  const number = precision === undefined ? decimal(value.toExponential()) : rounded(value, places)
  const digits = number.digits.replace(/0+$/, '') || '0'
  const { exponent } = number
  if (exponent < EXPONENT_MIN || exponent >= places) return withExponent({ digits, exponent }, digits.length - 1)
  return withPoint({ digits, exponent }, Math.max(digits.length - exponent - 1, 0))
}

/** Rounds to `count` digits, half to even as Go does. */
function rounded(value: number, count: number): Decimal {
  const exact = decimal(value.toExponential(DIGITS_MAX))
  if (count > DIGITS_MAX) return exact
  if (count < 0) return { digits: '', exponent: exact.exponent }
  const [kept, rest] = [exact.digits.slice(0, count), exact.digits.slice(count)]
  const isOdd = Number(kept.at(-1) ?? 0) % 2 === 1
  const isUp = /^50*$/.test(rest) ? isOdd : rest >= '5'
  if (!isUp) return { digits: kept, exponent: exact.exponent }
  const up = String(BigInt(kept === '' ? 0 : kept) + 1n).padStart(count, '0')
  return { digits: up, exponent: exact.exponent + up.length - count }
}

function decimal(text: string): Decimal {
  const [digits = '', exponent = '0'] = text.split('e')
  return { digits: digits.replace('.', ''), exponent: Number(exponent) }
}

function withExponent({ digits, exponent }: Decimal, places: number): string {
  const rest = digits.slice(1).padEnd(places, '0').slice(0, places)
  const power = String(Math.abs(exponent)).padStart(2, '0')
  return `${digits[0] ?? '0'}${places > 0 ? `.${rest}` : ''}e${exponent < 0 ? '-' : '+'}${power}`
}

function withPoint({ digits, exponent }: Decimal, places: number): string {
  const whole = exponent < 0 ? '0' : digits.slice(0, exponent + 1).padEnd(exponent + 1, '0')
  const part = exponent < 0 ? '0'.repeat(Math.min(-exponent - 1, places)) + digits : digits.slice(exponent + 1)
  return places > 0 ? `${whole}.${part.padEnd(places, '0').slice(0, places)}` : whole
}
