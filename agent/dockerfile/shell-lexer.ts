import { ShoalError } from '../../src/base/errors.ts'
import { STEPS, tooLarge, tooManyBytes, WORD_BYTES_MAX, type Budget } from './budget.ts'
import { ShellPattern } from './shell-pattern.ts'

/** Variable lookup. get() is called for every variable that is used, so callers can track usage. */
export interface Variables {
  get(name: string): string | undefined
  /** Limits the memory and time spent on the whole Dockerfile. Without it, each word gets a fresh budget. */
  readonly budget?: Budget | undefined
}

export interface LexerMode {
  readonly escape: string
  /** Also splits the text into words, at unquoted whitespace. */
  readonly splits?: boolean
  /** Quotes are plain text. */
  readonly ignoresQuotes?: boolean
  /** Quotes and escapes stay as they are written. */
  readonly keepsQuoting?: boolean
}

/** Limit on the nesting depth of ${…}. */
const NESTING_MAX = 100

const NAME = /\p{Nd}+|[@*#?\-$!]|[\p{L}\p{Nd}_]*/uy
const PLAIN = /[^$'"<\\`}/]*/y
/** Blanks after "<<" do not end a word, since they may stand before the name of a here-document. */
const REDIRECTION = /<[\t\r ]*|/y

/**
 * Reads a text from left to right as BuildKit's shell lexer does: $x ${x} ${x:-y} ${x-y} ${x:+y} ${x+y} ${x:?y} ${x?y}
 * ${x#p} ${x##p} ${x%p} ${x%%p} ${x/p/y} ${x//p/y}.
 */
export class ShellLexer {
  readonly #text: string
  readonly #variables: Variables | undefined
  readonly #mode: LexerMode
  readonly #budget: Budget
  readonly #words = ['']
  #at = 0
  #depth = 0
  #isQuoted = false

  /** @param variables if undefined, references such as $x are left unexpanded */
  constructor(text: string, variables: Variables | undefined, mode: LexerMode, budget: Budget) {
    this.#text = text
    this.#variables = variables
    this.#mode = mode
    this.#budget = budget
  }

  /** @throws `bad-substitution`, `dockerfile-too-large` */
  read(): { readonly text: string; readonly words: readonly string[]; readonly isQuoted: boolean } {
    const text = this.#until('', false)
    return { text, words: this.#words.filter(word => word !== ''), isQuoted: this.#isQuoted }
  }

  /**
   * @param end the terminator, or '' for the end of the text
   * @param keepsEscapes set for patterns, which resolve escapes themselves
   */
  #until(end: string, keepsEscapes: boolean): string {
    const { escape, ignoresQuotes = false, keepsQuoting = false, splits = false } = this.#mode
    let text = ''
    for (let start = this.#at, char = this.#next(); char !== end; start = this.#at, char = this.#next()) {
      if (char === '') throw this.#substitutionError(`unexpected end of statement while looking for matching ${end}`)
      const isQuote = !ignoresQuotes && (char === "'" || char === '"')
      const isQuoting = isQuote || char === escape
      let part: string
      if (isQuote) part = char === "'" ? this.#singleQuoted() : this.#doubleQuoted(keepsEscapes)
      else if (char === escape) part = (keepsEscapes ? char : '') + this.#next()
      else if (char === '$') part = this.#dollar()
      else part = char + this.#take(char === '<' ? REDIRECTION : PLAIN)
      if (isQuoting && keepsQuoting) part = this.#text.slice(start, this.#at)
      this.#isQuoted ||= isQuote
      text = joined(text, part)
      if (splits && end === '') this.#addToWords(part, isQuoting || char === '<')
    }
    return text
  }

  #addToWords(part: string, isWhole: boolean): void {
    this.#budget.work(part.length * STEPS.character)
    const [first = '', ...others] = isWhole ? [part] : part.split(/\s+/)
    this.#words.push((this.#words.pop() ?? '') + first)
    for (const word of others) this.#words.push(word)
  }

  #next(): string {
    return this.#at < this.#text.length ? this.#text.charAt(this.#at++) : ''
  }

  #peek(): string {
    return this.#text.charAt(this.#at)
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at
    const [found = ''] = pattern.exec(this.#text) ?? []
    this.#at += found.length
    return found
  }

  #singleQuoted(): string {
    const inside = this.#take(/[^']*/y)
    if (this.#next() === '')
      throw this.#substitutionError('unexpected end of statement while looking for matching single-quote')
    return inside
  }

  #doubleQuoted(keepsEscapes: boolean): string {
    const { escape } = this.#mode
    let inside = ''
    for (let char = this.#next(); char !== '"'; char = this.#next()) {
      if (char === '')
        throw this.#substitutionError('unexpected end of statement while looking for matching double-quote')
      if (char !== escape) {
        inside = joined(inside, char === '$' ? this.#dollar() : char + this.#take(PLAIN))
        continue
      }
      // Inside double quotes, the escape character applies only to these.
      const escaped = ['"', '$', escape].includes(this.#peek()) ? this.#next() : char
      inside += keepsEscapes ? char + escaped : escaped
    }
    return inside
  }

  /** Expands a variable; the position is after the dollar sign. */
  #dollar(): string {
    const start = this.#at - 1
    const value = this.#peek() === '{' ? this.#braces() : this.#bare()
    return this.#variables === undefined ? this.#text.slice(start, this.#at) : value
  }

  #bare(): string {
    const name = this.#take(NAME)
    return name === '' ? '$' : (this.#variables?.get(name) ?? '')
  }

  #braces(): string {
    this.#at++
    if (this.#peek() === '') throw this.#substitutionError("syntax error: missing '}'")
    if ('{}:'.includes(this.#peek())) throw this.#substitutionError('syntax error: bad substitution')
    const name = this.#take(NAME)
    const operator = this.#take(/\/\/|:?./suy)
    if (operator === '}') return this.#variables?.get(name) ?? ''
    if (!/^(:?[-+?]|#|%|\/\/?)$/.test(operator))
      throw this.#substitutionError(
        operator === '' ? "syntax error: missing '}'" : `unsupported modifier (${operator}) in substitution`,
      )
    const pattern = operator.startsWith('/') ? this.#inner('/', true) : ''
    const word = this.#inner('}', /^[#%/]/.test(operator))
    return this.#variables === undefined
      ? ''
      : this.#applyModifier(name, this.#variables.get(name), operator, pattern, word)
  }

  #inner(end: string, keepsEscapes: boolean): string {
    if (++this.#depth > NESTING_MAX) throw tooLarge(`a word has more than ${NESTING_MAX} variables within each other`)
    try {
      return this.#until(end, keepsEscapes)
    } catch (error) {
      if (this.#peek() !== '' || !(error instanceof ShoalError) || error.code !== 'bad-substitution') throw error
      throw this.#substitutionError(end === '}' ? "syntax error: missing '}'" : "syntax error: missing '/' in ${}")
    } finally {
      this.#depth--
    }
  }

  #applyModifier(name: string, value: string | undefined, operator: string, pattern: string, word: string): string {
    const isMissing = value === undefined || (value === '' && operator.startsWith(':'))
    switch (operator.at(-1)) {
      case '-':
        return isMissing ? word : value
      case '+':
        return isMissing ? '' : word
      case '?':
        if (!isMissing) return value
        throw this.#substitutionError(
          `${name}: ${word || `is not allowed to be ${value === undefined ? 'unset' : 'empty'}`}`,
        )
      case '/': {
        const isAll = operator === '//'
        return this.#pattern(pattern).replace(
          value ?? '',
          match => (isAll ? this.#expandReplacement(word, match) : word),
          isAll,
        )
      }
      default: {
        const isLongest = word.startsWith(operator)
        const affix = this.#pattern(isLongest ? word.slice(1) : word)
        return affix[operator === '#' ? 'withoutPrefix' : 'withoutSuffix'](value ?? '', isLongest)
      }
    }
  }

  #pattern(text: string): ShellPattern {
    return new ShellPattern(text, this.#budget, why =>
      this.#substitutionError(`invalid pattern (${text}) in substitution: ${why}`),
    )
  }

  /** In ${x//p/y}, BuildKit treats y as a Go regexp template: $0 is the match, and other names are empty. */
  #expandReplacement(template: string, match: string): string {
    this.#budget.work(template.length * STEPS.character)
    let length = 0
    return template.replace(/\$(?:\$|\{(\w+)\}|(\w+))/g, (all, braced?: string, bare?: string) => {
      const part = all === '$$' ? '$' : (braced ?? bare) === '0' ? match : ''
      if ((length += part.length) > WORD_BYTES_MAX) throw tooManyBytes('a word expands to', WORD_BYTES_MAX)
      return part
    })
  }

  #substitutionError(reason: string): ShoalError {
    const message = `failed to process ${JSON.stringify(this.#text)}: ${reason}`
    return new ShoalError('invalid-argument', 'bad-substitution', message)
  }
}

function joined(text: string, part: string): string {
  if (text.length + part.length > WORD_BYTES_MAX) throw tooManyBytes('a word expands to', WORD_BYTES_MAX)
  return text + part
}
