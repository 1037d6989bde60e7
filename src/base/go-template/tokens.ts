import { quoteText } from './quote.ts'

/**
 * `open` and `close` are the delimiters {{ and }}, `sign` is punctuation such as | or :=, and `end` is the end of the
 * input.
 */
export type TokenKind =
  | 'text'
  | 'open'
  | 'close'
  | 'space'
  | 'dot'
  | 'field'
  | 'variable'
  | 'name'
  | 'keyword'
  | 'bool'
  | 'nil'
  | 'text literal'
  | 'character'
  | 'number'
  | 'sign'
  | 'end'
  | 'failure'

/** A lexical token. For an error, the text is the message, and it is the last token. */
export interface Token {
  readonly kind: TokenKind
  readonly text: string
  /** Offset in the template. */
  readonly at: number
  readonly line: number
}

const KEYWORDS = new Set('define template block if else end range with break continue'.split(' '))
const SHOWN_MAX = 10
/** Characters that may follow a name or a field. */
const AFTER_WORD = /[\s.,|:()]|\}\}|$/y
const WORD = /[\p{L}\p{Nd}_]*/uy
/** White space, up to the blank that belongs to a closing -}} */
const SPACE = /[ \t\r\n]+?(?=[ \t\r\n]-\}\}|[^ \t\r\n]|$)/y
const CLOSE = /(?:[ \t\r\n]-)?\}\}/y
const TEXT_LITERAL = /"(?:[^"\\\n]|\\[^\n])*"/y
const RAW_LITERAL = /`[^`]*`/y
const CHARACTER = /'(?:[^'\\\n]|\\[^\n])*'/y
const HEX = String.raw`0[xX][\da-fA-F_]*(?:\.[\da-fA-F_]*)?(?:[pP][+-]?[\d_]*)?`
const DECIMAL = String.raw`[\d_]*(?:\.[\d_]*)?(?:[eE][+-]?[\d_]*)?`
const NUMBER = new RegExp(`[+-]?(?:${HEX}|0[oO][0-7_]*|0[bB][01_]*|${DECIMAL})`, 'y')
const WRONG_AFTER_NUMBER = /[\p{L}\p{Nd}_]|[+-][\d.]*/uy

/** Formats a token as Go's error messages do. */
export function showToken({ kind, text }: Token): string {
  if (kind === 'end') return 'EOF'
  if (kind === 'failure') return text
  if (kind === 'keyword' || kind === 'dot' || kind === 'nil') return `<${text}>`
  return text.length > SHOWN_MAX ? `${quoteText(text.slice(0, SHOWN_MAX))}...` : quoteText(text)
}

/** Splits a template into tokens. `onToken` may throw at a limit. */
export function tokenize(source: string, onToken: () => void): readonly Token[] {
  return new Tokenizer(source, onToken).run()
}

class Tokenizer {
  readonly #source: string
  readonly #onToken: () => void
  readonly #tokens: Token[] = []
  #at = 0
  #line = 1
  #parens = 0
  constructor(source: string, onToken: () => void) {
    this.#source = source
    this.#onToken = onToken
  }

  run(): readonly Token[] {
    let trimsNext = false
    while (true) {
      const open = this.#source.indexOf('{{', this.#at)
      this.#text(open < 0 ? this.#source.length : open, trimsNext)
      if (open < 0) return this.#end()
      const closing = this.#comment() ?? this.#action()
      if (closing === undefined) return this.#tokens
      trimsNext = closing.length > 2
    }
  }

  #text(to: number, trimsStart: boolean): void {
    const whole = this.#source.slice(this.#at, to)
    const left = trimsStart ? whole.replace(/^[ \t\r\n]+/, '') : whole
    const text = /^\{\{-[ \t\r\n]/.test(this.#source.slice(to, to + 4)) ? trimEnd(left) : left
    if (text !== '') this.#tokens.push({ kind: 'text', text, at: this.#at, line: this.#line })
    this.#advance(whole.length)
  }

  /** Skips a comment, which must be the only content of its action. Returns the closing delimiter. */
  #comment(): string | undefined {
    const begin = /\{\{(?:-[ \t\r\n]+)?\/\*/y
    begin.lastIndex = this.#at
    if (!begin.test(this.#source)) return undefined
    const end = this.#source.indexOf('*/', begin.lastIndex)
    if (end < 0) return this.#fail('unclosed comment')
    CLOSE.lastIndex = end + 2
    const closing = CLOSE.exec(this.#source)?.[0]
    if (closing === undefined) return this.#fail('comment ends before closing delimiter')
    this.#advance(end + 2 + closing.length - this.#at)
    return closing
  }

  /** Returns the closing delimiter, or undefined after an error. */
  #action(): string | undefined {
    if (this.#tokens.at(-1)?.kind === 'failure') return undefined
    this.#emit('open', /^\{\{-[ \t\r\n]/.test(this.#source.slice(this.#at, this.#at + 4)) ? '{{-' : '{{')
    this.#parens = 0
    while (true) {
      const closing = this.#match(CLOSE)
      if (closing !== undefined) {
        if (this.#parens > 0) return this.#fail('unclosed left paren')
        this.#emit('close', closing)
        return closing
      }
      if (!this.#tokenInAction()) return undefined
    }
  }

  /** Reads one token between the braces; false after an error. */
  #tokenInAction(): boolean {
    const space = this.#match(SPACE)
    if (space !== undefined) return this.#emit('space', space)
    const next = this.#source.charAt(this.#at)
    if (next === '') return this.#failed('unclosed action')
    if (next === '"') return this.#literal('text literal', TEXT_LITERAL, 'unterminated quoted string')
    if (next === '`') return this.#literal('text literal', RAW_LITERAL, 'unterminated raw quoted string')
    if (next === "'") return this.#literal('character', CHARACTER, 'unterminated character constant')
    if (next === '$') return this.#word('variable', '$')
    if (next === '.' && !/\d/.test(this.#source.charAt(this.#at + 1))) return this.#word('field', '.')
    if (/[\d.+-]/.test(next)) return this.#number()
    if (/[\p{L}_]/u.test(this.#character())) return this.#word('name', '')
    return this.#punctuation(next)
  }

  #punctuation(next: string): boolean {
    if (next === ':' && this.#source.charAt(this.#at + 1) !== '=') return this.#failed('expected :=')
    if (next === '(') this.#parens++
    if (next === ')' && --this.#parens < 0) return this.#failed('unexpected right paren')
    if (/[!-~]/.test(next)) return this.#emit('sign', next === ':' ? ':=' : next)
    return this.#failed(`unrecognized character in action: ${showCharacter(this.#character())}`)
  }

  #literal(kind: TokenKind, pattern: RegExp, unfinished: string): boolean {
    const literal = this.#match(pattern)
    return literal === undefined ? this.#failed(unfinished) : this.#emit(kind, literal)
  }

  /** A name, or one after a dollar sign or a dot. */
  #word(kind: 'variable' | 'field' | 'name', first: string): boolean {
    WORD.lastIndex = this.#at + first.length
    const word = first + (WORD.exec(this.#source)?.[0] ?? '')
    AFTER_WORD.lastIndex = this.#at + word.length
    if (!AFTER_WORD.test(this.#source)) {
      this.#at += word.length
      return this.#failed(`bad character ${showCharacter(this.#character())}`)
    }
    if (word === '.') return this.#emit('dot', word)
    if (kind !== 'name') return this.#emit(kind, word)
    if (word === 'true' || word === 'false') return this.#emit('bool', word)
    if (word === 'nil') return this.#emit('nil', word)
    return this.#emit(KEYWORDS.has(word) ? 'keyword' : 'name', word)
  }

  #number(): boolean {
    const number = this.#match(NUMBER) ?? ''
    WRONG_AFTER_NUMBER.lastIndex = this.#at + number.length
    const next = WRONG_AFTER_NUMBER.exec(this.#source)?.[0] ?? ''
    return next === '' ? this.#emit('number', number) : this.#failed(`bad number syntax: ${quoteText(number + next)}`)
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    return pattern.exec(this.#source)?.[0]
  }

  #character(): string {
    return String.fromCodePoint(this.#source.codePointAt(this.#at) ?? 0)
  }

  #emit(kind: TokenKind, text: string): true {
    this.#onToken()
    this.#tokens.push({ kind, text, at: this.#at, line: this.#line })
    this.#advance(text.length)
    return true
  }

  #advance(length: number): void {
    for (let at = this.#at; at < this.#at + length; at++) if (this.#source[at] === '\n') this.#line++
    this.#at += length
  }

  #fail(text: string): undefined {
    this.#tokens.push({ kind: 'failure', text, at: this.#at, line: this.#line })
  }
  #failed(text: string): false {
    this.#fail(text)
    return false
  }
  #end(): readonly Token[] {
    this.#tokens.push({ kind: 'end', text: '', at: this.#at, line: this.#line })
    return this.#tokens
  }
}

/** Trims by hand: a regular expression takes quadratic time on long runs of spaces. */
function trimEnd(text: string): string {
  let to = text.length
  while (to > 0 && ' \t\r\n'.includes(text[to - 1] ?? '')) to--
  return text.slice(0, to)
}

function showCharacter(character: string): string {
  return `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')} '${character}'`
}
