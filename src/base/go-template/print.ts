import { TemplateBudget } from './errors-and-limits.ts'
import { FormatReader, type Directive } from './directive.ts'
import { formatFloat } from './float.ts'
import { bytesOfText, sliceBytes } from './byte-text.ts'
import { quoteText } from './quote.ts'
import { GoList, GoMap, GoStruct, typeOf, type Value } from './value.ts'

const PLAIN: Directive = { verb: 'v', flags: '', width: undefined, precision: undefined }

/** Go's fmt.Print: a blank separates two operands only if neither is a string. */
export function printValues(values: readonly Value[]): string {
  return values
    .map((value, at) => {
      const needsSpace = at > 0 && typeof value !== 'string' && typeof values[at - 1] !== 'string'
      return (needsSpace ? ' ' : '') + showValue(value)
    })
    .join('')
}

/** Formats a value as Go's %v does. */
export function showValue(value: Value): string {
  return format(value, PLAIN)
}

/** Go's fmt.Sprintf. Mismatches are reported in the output, as Go does. */
export function printWithFormat(text: string, values: readonly Value[]): string {
  const reader = new FormatReader(text, values)
  const parts: string[] = []
  // Use a separate budget while formatting: the template's is charged only for the finished result, and a short format
  // can produce gigabytes.
  const budget = new TemplateBudget()
  for (let part = reader.next(); part !== undefined; part = reader.next()) {
    parts.push(typeof part === 'string' ? part : part.before + format(part.value, part.directive))
    budget.chargeFor(parts.at(-1))
  }
  const unused = reader.unused().map(value => (value == null ? '<nil>' : `${typeOf(value)}=${showValue(value)}`))
  return parts.join('') + (unused.length === 0 ? '' : `%!(EXTRA ${unused.join(', ')})`)
}

function format(value: Value, directive: Directive): string {
  const { verb, flags } = directive
  if (verb === 'T') return pad(value == null ? '<nil>' : typeOf(value), directive)
  const isGoSyntax = verb === 'v' && flags.includes('#')
  if (value === null || value === undefined)
    return verb !== 'v' ? `%!${verb}(<nil>)` : pad(isGoSyntax ? 'interface {}(nil)' : '<nil>', directive)
  if (typeof value === 'object') return formatComposite(value, directive, isGoSyntax)
  const text =
    typeof value === 'string'
      ? formatText(value, directive, isGoSyntax)
      : typeof value === 'bigint'
        ? formatInteger(value, directive)
        : typeof value === 'number'
          ? formatNumber(value, directive)
          : 'tv'.includes(verb)
            ? pad(String(value), directive)
            : undefined
  return text ?? `%!${verb}(${typeOf(value)}=${format(value, { ...directive, verb: 'v' })})`
}

function formatComposite(value: GoList | GoMap | GoStruct, directive: Directive, isGoSyntax: boolean): string {
  const show = (item: Value): string => format(item, directive)
  const type = isGoSyntax ? typeOf(value) : ''
  if (value instanceof GoList) {
    const items = value.items.map(show)
    return isGoSyntax ? `${type}{${items.join(', ')}}` : `[${items.join(' ')}]`
  }
  const isMap = value instanceof GoMap
  const entries = [...(isMap ? value.entries : value.fields)]
  if (isGoSyntax)
    return `${type}{${entries.map(([key, item]) => `${isMap ? show(key) : key}:${show(item)}`).join(', ')}}`
  if (isMap) return `map[${entries.map(([key, item]) => `${show(key)}:${show(item)}`).join(' ')}]`
  const isNamed = directive.flags.includes('+')
  return `{${entries.map(([key, item]) => (isNamed ? `${key}:` : '') + show(item)).join(' ')}}`
}

function formatText(text: string, directive: Directive, isGoSyntax: boolean): string | undefined {
  const { verb, flags, precision } = directive
  const isHex = verb === 'x' || verb === 'X'
  // %.3s counts characters, %.3x bytes.
  const cut =
    precision === undefined
      ? text
      : isHex
        ? sliceBytes(text, 0, precision)
        : Array.from(text).slice(0, precision).join('')
  if (isHex) {
    const pairs = Array.from(bytesOfText(cut), byte => byte.toString(16).padStart(2, '0'))
    const basePrefix = flags.includes('#') ? '0x' : ''
    const hex = flags.includes(' ')
      ? pairs.map(pair => basePrefix + pair).join(' ')
      : (pairs.length > 0 ? basePrefix : '') + pairs.join('')
    return pad(verb === 'X' ? hex.toUpperCase() : hex, directive)
  }
  if (verb === 'q' || isGoSyntax) {
    const isRaw = verb === 'q' && flags.includes('#') && !/[`\0-\x08\n-\x1f\x7f\ufeff]/.test(cut)
    return pad(isRaw ? `\`${cut}\`` : quoteText(cut, { ascii: verb === 'q' && flags.includes('+') }), directive)
  }
  return verb === 's' || verb === 'v' ? pad(cut, directive) : undefined
}

const BASES: Readonly<Record<string, readonly [base: number, mark: string]>> = {
  v: [10, ''],
  d: [10, ''],
  b: [2, '0b'],
  o: [8, '0'],
  O: [8, ''],
  x: [16, '0x'],
  X: [16, '0x'],
}

function formatInteger(value: bigint, directive: Directive): string | undefined {
  const { verb, flags, width = 0, precision } = directive
  if (verb === 'c' || verb === 'q' || verb === 'U') return formatCharacter(value, directive)
  const [base, basePrefix] = BASES[verb] ?? []
  if (base === undefined) return undefined
  const sign = value < 0n ? '-' : signOf(flags)
  const digits = (value < 0n ? -value : value).toString(base)
  if (precision === 0 && value === 0n) return ' '.repeat(width)
  const prefix = verb === 'O' ? '0o' : flags.includes('#') && verb !== 'v' ? basePrefix : ''
  const least = precision ?? (flags.includes('0') ? width - sign.length : 0)
  // The leading zero of octal numbers counts as a digit.
  const body = digits.padStart(least, '0')
  const marked = sign + (prefix === '0' && body.startsWith('0') ? '' : prefix) + body
  return pad(verb === 'X' ? marked.toUpperCase() : marked, { ...directive, flags: flags.replaceAll('0', '') })
}

function formatCharacter(value: bigint, directive: Directive): string {
  const { verb, flags } = directive
  const isValidCodePoint = value >= 0n && value <= 0x10ffffn && (value < 0xd800n || value > 0xdfffn)
  const character = isValidCodePoint ? String.fromCodePoint(Number(value)) : '\ufffd'
  if (verb === 'c') return pad(character, directive)
  if (verb === 'q') return pad(quoteText(character, { quote: "'", ascii: flags.includes('+') }), directive)
  const name = `U+${value.toString(16).toUpperCase().padStart(4, '0')}`
  return pad(flags.includes('#') ? `${name} '${character}'` : name, { ...directive, flags: flags.replaceAll('0', '') })
}

function formatNumber(value: number, directive: Directive): string | undefined {
  const { verb, flags, width = 0, precision } = directive
  if (!'veEfFgG'.includes(verb)) return undefined
  const sign = value < 0 || Object.is(value, -0) ? '-' : signOf(flags)
  const magnitude = formatFloat(Math.abs(value), verb === 'v' ? 'g' : verb, precision)
  const zeroPadded =
    flags.includes('0') && !flags.includes('-') ? magnitude.padStart(width - sign.length, '0') : magnitude
  return pad(sign + zeroPadded, { ...directive, flags: flags.replaceAll('0', '') })
}

function signOf(flags: string): string {
  return flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : ''
}

function pad(text: string, { flags, width }: Directive): string {
  if (width === undefined) return text
  const missing = width - Array.from(text).length
  if (missing <= 0) return text
  if (flags.includes('-')) return text + ' '.repeat(missing)
  return (flags.includes('0') ? '0' : ' ').repeat(missing) + text
}
