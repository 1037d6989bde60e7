import { bytesOfText, textOfBytes } from './byte-text.ts'

const NAMED: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
}
const NAMES = new Map(Object.entries(NAMED).map(([name, character]) => [character, name]))
const ESCAPES = /\\(?:([abfnrtv\\'"])|([0-7]{3})|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|)/g

/** Evaluates a quoted Go literal; undefined if it is invalid. */
export function unquote(source: string, quote: '"' | "'"): string | undefined {
  // `isText` turns false at the first invalid escape.
  const found = { isText: true }
  const text = source.replace(
    ESCAPES,
    (_, name?: string, octal?: string, hex?: string, short?: string, long?: string) => {
      if (name !== undefined) {
        if (name === '"' || name === "'") found.isText &&= name === quote
        return NAMED[name] ?? name
      }
      const byte = octal !== undefined ? parseInt(octal, 8) : parseInt(hex ?? '', 16)
      if (byte < 0x80) return String.fromCharCode(byte)
      // Raw bytes above ASCII are represented as the lone surrogates U+DC80 to U+DCFF.
      if (byte <= 0xff) return String.fromCharCode(0xdc00 + byte)
      const point = parseInt(short ?? long ?? '', 16)
      found.isText &&= point <= 0x10ffff && (point < 0xd800 || point > 0xdfff)
      return found.isText ? String.fromCodePoint(point) : ''
    },
  )
  return found.isText ? textOfBytes(bytesOfText(text)) : undefined
}

export function isPrintable(character: string): boolean {
  return /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(character)
}

/** Quotes text as Go's %q does; with `ascii`, as %+q. */
export function quoteText(
  text: string,
  options: { readonly quote?: '"' | "'"; readonly ascii?: boolean } = {},
): string {
  const { quote = '"', ascii = false } = options
  const characters = Array.from(text, character => {
    const point = character.codePointAt(0) ?? 0
    if (character === quote) return `\\${quote}`
    const name = NAMES.get(character)
    if (name !== undefined) return `\\${name}`
    if (isPrintable(character) && (point < 0x80 || !ascii)) return character
    if (point < 0x80) return `\\x${hex(point, 2)}`
    if (point >= 0xdc80 && point <= 0xdcff) return `\\x${hex(point - 0xdc00, 2)}`
    return point <= 0xffff ? `\\u${hex(point, 4)}` : `\\U${hex(point, 8)}`
  })
  return `${quote}${characters.join('')}${quote}`
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0')
}
