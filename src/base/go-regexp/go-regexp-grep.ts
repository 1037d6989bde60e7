import { RE2JS } from 're2js'
import { messageOf, ShoalError } from '../errors.ts'

/**
 * A Go regular expression translated for `grep -E` in the C locale. It matches the same lines, if they are valid UTF-8.
 */
export interface GrepPattern {
  /** The pattern as a byte string: each character stands for one byte (Latin-1). */
  readonly source: string
  /** Whether grep needs `-i`, which is faster than a class for each letter. */
  readonly ignoresCase: boolean
}

const LENGTH_MAX = 500
/** Size limit, in byte positions after expanding counted repetitions. grep's compile time is quadratic in the size. */
const SIZE_MAX = 20_000
const TOKEN = new RegExp(
  [
    String.raw`\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\\\]])*\]`,
    String.raw`\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\[pP].|\\x..|\\[0-7]{1,3}|\\.`,
    String.raw`\(\?P?<\w+>|\(\?[a-zA-Z-]*[:)]`,
    String.raw`(?:[*+?]|\{(?:0|[1-9]\d*)(?:,(?:0|[1-9]\d*)?)?\})\??`,
    '.',
  ].join('|'),
  'gsu',
)
const QUANTIFIER = /^(?:[*+?]|\{(\d+)(?:,(\d*))?\})/
/** A line has no line feed, so the flags `m` and `s` change nothing. */
const ANCHORS = new Map(Object.entries({ '^': '^', '\\A': '^', $: '$', '\\z': '$', '\\b': '\\b', '\\B': '\\B' }))
const NEWLINE = 0x0a
/** No valid UTF-8 has this byte. */
const NEVER_MATCHES = '\xff'
const CONTINUATION_BYTE: Range = [0x80, 0xbf]
const ANY_MULTIBYTE: readonly (readonly Range[])[] = [
  [[0xc2, 0xdf], CONTINUATION_BYTE],
  [[0xe0, 0xef], CONTINUATION_BYTE, CONTINUATION_BYTE],
  [[0xf0, 0xf4], CONTINUATION_BYTE, CONTINUATION_BYTE, CONTINUATION_BYTE],
]

interface Term {
  /** Can take a quantifier, unless `size` is 0. */
  readonly source: string
  /** The term's size, as counted against SIZE_MAX; 0 for a zero-width term such as an anchor. */
  readonly size: number
}

/** @throws ShoalError `invalid-log-pattern` (invalid-argument) */
export function toGrepPattern(text: string, ignoreCase: boolean): GrepPattern {
  if (text.length > LENGTH_MAX) throw invalid(`it has more than ${LENGTH_MAX} characters`)
  try {
    RE2JS.compile(text)
  } catch (error) {
    throw invalid(`${messageOf(error).replace(/^error parsing regexp: /, '')}; \\Q…\\E makes plain text of a part`)
  }
  const tokens: readonly string[] = text.match(TOKEN) ?? []
  const reader = new PatternReader(tokens)
  const { source, size } = reader.choices(ignoreCase)
  if (size > SIZE_MAX) throw invalid('it is too large; use smaller counts, or * and +')
  // grep would also find \B between the bytes of a character.
  const start = tokens.includes('\\B') ? `(^|${reader.atom('.', false).source})` : ''
  return { source: start === '' ? source : `${start}(${source})`, ignoresCase: reader.ignoresCase }
}

/** Translates a valid Go expression term by term, since the two syntaxes differ in many details. */
class PatternReader {
  /** The remaining tokens in reverse order, so that pop() returns the next. */
  readonly #tokens: string[]
  readonly #atoms = new Map<string, Term>()
  #hasLetters = false
  #needsCase = false

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens.flatMap(token => (token.startsWith('\\Q') ? unquoted(token) : token)).reverse()
  }

  get ignoresCase(): boolean {
    return this.#hasLetters && !this.#needsCase
  }

  /** Alternatives, up to the closing parenthesis. */
  choices(foldsCaseAtStart: boolean): Term {
    let foldsCase = foldsCaseAtStart
    let terms: Term[] = []
    const choices = [terms]
    for (let token = this.#tokens.pop(); token !== undefined && token !== ')'; token = this.#tokens.pop()) {
      if (token === '|') choices.push((terms = []))
      else if (QUANTIFIER.test(token)) terms.push(repeated(terms.pop(), token))
      else if (!token.startsWith('(')) terms.push(this.atom(token, foldsCase))
      else if (token.endsWith(')')) foldsCase = foldsAfter(token, foldsCase)
      else terms.push(grouped(this.choices(foldsAfter(token, foldsCase))))
    }
    return {
      source: choices.map(each => each.map(({ source }) => source).join('')).join('|'),
      size: choices.flat().reduce((sum, { size }) => sum + size, 0),
    }
  }

  atom(token: string, foldsCase: boolean): Term {
    const anchor = ANCHORS.get(token)
    if (anchor !== undefined) return { source: anchor, size: 0 }
    const expression = `(?${foldsCase ? 'i' : ''}:${token})`
    const term = this.#atoms.get(expression) ?? this.#oneOf(rangesOf(expression))
    this.#atoms.set(expression, term)
    return term
  }

  #oneOf(ranges: readonly Range[]): Term {
    const has = (from: number, to = from): boolean => ranges.some(([first, last]) => first <= from && to <= last)
    const codes = Array.from({ length: 0x80 }, (_, code) => code).filter(code => code !== NEWLINE && has(code))
    const letters = codes.filter(code => /[a-z]/i.test(String.fromCharCode(code)))
    this.#hasLetters ||= letters.length > 0 && letters.length < 52
    this.#needsCase ||= letters.some(code => !has(code ^ 0x20))
    const multibyte = has(0x80, 0x10ffff) ? ANY_MULTIBYTE : ranges.flatMap(utf8Sequences)
    const choices = [
      ...(codes.length === 0 ? [] : [asciiClass(codes)]),
      ...multibyte.map(bytes => bytes.map(byteRange).join('')),
    ]
    const source = multibyte.length === 0 ? (choices[0] ?? NEVER_MATCHES) : `(${choices.join('|')})`
    return { source, size: 1 + multibyte.flat().length }
  }
}

function unquoted(token: string): readonly string[] {
  return Array.from(token.slice(2).replace(/\\E$/, ''), text => `\\x{${text.codePointAt(0)?.toString(16)}}`)
}

/** @param token opens a group, or sets flags */
function foldsAfter(token: string, foldsCase: boolean): boolean {
  const [, on = '', off = ''] = /^\(\?([a-zA-Z]*)(?:-([a-zA-Z]*))?[:)]/.exec(token) ?? []
  return !off.includes('i') && (foldsCase || on.includes('i'))
}

function grouped({ source, size }: Term): Term {
  return { source: `(${source})`, size }
}

/** Whether a repetition is lazy does not change which lines match. */
function repeated(term: Term = { source: '', size: 0 }, quantifier: string): Term {
  const [mark = '', least, most] = QUANTIFIER.exec(quantifier) ?? []
  const isOptional = mark === '*' || mark === '?' || least === '0'
  if (term.size === 0) return isOptional ? { source: '()', size: 0 } : term
  return grouped({ source: term.source + mark, size: term.size * Math.max(1, Number(most || least || 1)) })
}

/** Uses RE2's compiler to find the code points that a single-character expression matches. */
function rangesOf(expression: string): readonly Range[] {
  // An alternative that never matches makes RE2 compile even a single letter to a class with all its cases.
  const { inst } = RE2JS.compile(`${expression}|\\x{d800}`).re2().prog as {
    inst: readonly { runes: ArrayLike<number> }[]
  }
  return inst.flatMap(({ runes }) =>
    Array.from({ length: runes.length >> 1 }, (_, at): Range => [runes[2 * at] ?? 0, runes[2 * at + 1] ?? 0]),
  )
}

/**
 * Builds a bracket expression that lists every character, because `-i` changes the meaning of ranges. Bracket
 * expressions have no escapes, so ], ^ and - need special positions.
 */
function asciiClass(codes: readonly number[]): string {
  const all = String.fromCharCode(...codes)
  if (all.length === 1) return all.replace(/[\\.[()*+?{|^$]/, '\\$&')
  if (all === '-^') return '[-^]'
  const ifPresent = (character: string): string => (all.includes(character) ? character : '')
  return `[${ifPresent(']')}${all.replace(/[\]^[-]/g, '')}${ifPresent('[')}${ifPresent('^')}${ifPresent('-')}]`
}

function byteRange([first, last]: Range): string {
  return first === last ? String.fromCharCode(first) : `[${String.fromCharCode(first)}-${String.fromCharCode(last)}]`
}

function invalid(why: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-log-pattern', `invalid pattern: ${why}`)
}

/** The first and the last of a run of code points, or of bytes. */
type Range = readonly [first: number, last: number]

/** The code points whose UTF-8 has two, three and four bytes. Surrogates have none. */
const MULTIBYTE_RANGES: readonly Range[] = [
  [0x80, 0x7ff],
  [0x800, 0xd7ff],
  [0xe000, 0xffff],
  [0x10000, 0x10ffff],
]

/** The UTF-8 of a range's code points above ASCII: alternatives, each with a range for each byte. */
function utf8Sequences([first, last]: Range): readonly (readonly Range[])[] {
  return MULTIBYTE_RANGES.flatMap(([low, high]) => splitUtf8Range(Math.max(first, low), Math.min(last, high)))
}

/** Splits until each byte of a part varies independently of the others. */
function splitUtf8Range(first: number, last: number): readonly (readonly Range[])[] {
  if (first > last) return []
  for (const mask of [0x3f, 0xfff, 0x3ffff]) {
    if ((first | mask) === (last | mask)) break
    if ((first & mask) !== 0)
      return [...splitUtf8Range(first, first | mask), ...splitUtf8Range((first | mask) + 1, last)]
    if ((last & mask) !== mask)
      return [...splitUtf8Range(first, (last & ~mask) - 1), ...splitUtf8Range(last & ~mask, last)]
  }
  const encoder = new TextEncoder()
  const ends = encoder.encode(String.fromCodePoint(last))
  return [Array.from(encoder.encode(String.fromCodePoint(first)), (byte, at): Range => [byte, ends[at] ?? byte])]
}
