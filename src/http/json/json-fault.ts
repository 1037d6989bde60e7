/** Single-character escapes in Go's quoted strings. */
const GO_ESCAPES: Readonly<Record<string, string>> = {
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  "'": "\\'",
}
const WORDS: Readonly<Record<string, string>> = { t: 'true', f: 'false', n: 'null' }
const VALUE = 'looking for beginning of value'
const KEY = 'looking for beginning of object key string'

/** Stops parsing, with the message for the client. */
class Fault extends Error {}

/**
 * Explains a JSON syntax error with the message of Go's decoder, which Docker's clients and tests match. Call it only
 * for text that JSON.parse() rejected, and check the nesting depth first, because this function recurses.
 */
export function jsonFault(text: string): string {
  try {
    const reader = new Reader(text)
    reader.value()
    return reader.isAtEnd() ? 'invalid JSON' : 'unexpected content after JSON'
  } catch (error) {
    if (error instanceof Fault) return `invalid JSON: ${error.message}`
    throw error
  }
}

class Reader {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  isAtEnd(): boolean {
    this.#skipSpace()
    return this.#at >= this.#text.length
  }

  value(): void {
    this.#skipSpace()
    const first = this.#take(/[[{"\-0-9tfn]/, VALUE)
    if (first === '{') this.#object()
    else if (first === '[') this.#list()
    else if (first === '"') this.#string()
    else if (WORDS[first] !== undefined) this.#word(WORDS[first])
    else this.#number(first)
  }

  #object(): void {
    this.#skipSpace()
    if (this.#skip(/\}/)) return
    do {
      this.#skipSpace()
      this.#take(/"/, KEY)
      this.#string()
      this.#skipSpace()
      this.#take(/:/, 'after object key')
      this.value()
      this.#skipSpace()
    } while (this.#take(/[,}]/, 'after object key:value pair') === ',')
  }

  #list(): void {
    this.#skipSpace()
    if (this.#skip(/\]/)) return
    do {
      this.value()
      this.#skipSpace()
    } while (this.#take(/[,\]]/, 'after array element') === ',')
  }

  #string(): void {
    for (;;) {
      const char = this.#take(/[^\u0000-\u001f]/, 'in string literal')
      if (char === '"') return
      if (char === '\\' && this.#take(/["\\/bfnrtu]/, 'in string escape code') === 'u')
        for (let digit = 0; digit < 4; digit++) this.#take(/[0-9a-f]/i, 'in \\u hexadecimal character escape')
    }
  }

  #word(word: string): void {
    for (const letter of word.slice(1)) this.#take(new RegExp(letter), `in literal ${word} (expecting '${letter}')`)
  }

  #number(first: string): void {
    const leading = first === '-' ? this.#take(/\d/, 'in numeric literal') : first
    if (leading !== '0') this.#skipDigits()
    if (this.#skip(/\./)) {
      this.#take(/\d/, 'after decimal point in numeric literal')
      this.#skipDigits()
    }
    if (!this.#skip(/e/i)) return
    this.#skip(/[+-]/)
    this.#take(/\d/, 'in exponent of numeric literal')
    this.#skipDigits()
  }

  #skipDigits(): void {
    while (this.#skip(/\d/));
  }
  #skipSpace(): void {
    while (this.#skip(/[ \t\r\n]/));
  }

  #skip(wanted: RegExp): boolean {
    const isThere = this.#at < this.#text.length && wanted.test(this.#text.charAt(this.#at))
    if (isThere) this.#at++
    return isThere
  }

  #take(wanted: RegExp, where: string): string {
    if (this.#at >= this.#text.length) throw new Fault('unexpected EOF')
    const char = this.#text.charAt(this.#at)
    if (!wanted.test(char)) throw new Fault(`invalid character ${quoted(char)} ${where}`)
    this.#at++
    return char
  }
}

/** Quotes the first byte of a character as Go does. */
function quoted(char: string): string {
  const byte = Buffer.from(char)[0] ?? 0
  const text = String.fromCharCode(byte)
  const hex = byte.toString(16).padStart(2, '0')
  if (GO_ESCAPES[text] !== undefined) return `'${GO_ESCAPES[text]}'`
  if (byte < 0x20 || byte === 0x7f) return `'\\x${hex}'`
  return byte >= 0x80 && byte <= 0xa0 ? `'\\u00${hex}'` : `'${text}'`
}
