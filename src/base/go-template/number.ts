import { quoteText } from './quote.ts'

const INT_LIMIT = 2n ** 63n
const DIGITS = /^(?:0[xX]_?[\da-fA-F](?:_?[\da-fA-F])*|0[oO]?(?:_?[0-7])*|0[bB](?:_?[01])+|[1-9](?:_?\d)*)$/

/** Longest number literal that is read. */
const NUMBER_LENGTH_MAX = 400

/** Parses a Go number literal, whole numbers to `bigint`. Returns the reason as text when it is invalid. */
export function readNumber(source: string): bigint | number | string {
  if (source.length > NUMBER_LENGTH_MAX) return `integer overflow: ${quoteText(source.slice(0, NUMBER_LENGTH_MAX))}`
  const sign = /^[+-]/.exec(source)?.[0] ?? ''
  const digits = source.slice(sign.length)
  if (DIGITS.test(digits)) {
    const plain = digits
      .replaceAll('_', '')
      .replace(/^0(?=[0-7])/, '0o')
      .toLowerCase()
    const whole = BigInt(plain)
    if (whole >= INT_LIMIT) return `integer overflow: ${quoteText(source)}`
    return sign === '-' ? -whole : whole
  }
  const size = parseFloatLiteral(digits.replaceAll('_', ''))
  if (!Number.isFinite(size)) return `illegal number syntax: ${quoteText(source)}`
  return sign === '-' ? -size : size
}

function parseFloatLiteral(digits: string): number {
  const hex = /^0[xX]([\da-fA-F]*)\.?([\da-fA-F]*)[pP]([+-]?\d+)$/.exec(digits)
  if (hex === null) return /^(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?$/.test(digits) ? Number(digits) : NaN
  const [, whole = '', part = '', exponent = ''] = hex
  return parseInt(whole + part || '0', 16) * 2 ** (Number(exponent) - 4 * part.length)
}
