import { templateFailure } from './errors-and-limits.ts'
import { showToken, tokenize, type Token } from './tokens.ts'

/** Nesting limit for parentheses and actions. */
const DEPTH_MAX = 100

/** Reads the tokens of a template, and reports errors with their line. */
export class TokenReader {
  readonly #name: string
  readonly #tokens: readonly Token[]
  #next = 0
  /** The line of the open action. */
  #actionLine = 0
  #depth = 0
  /** @param onToken counts tokens; may throw at a limit */
  constructor(name: string, text: string, onToken: () => void) {
    this.#name = name
    this.#tokens = tokenize(text, onToken)
  }

  get isNested(): boolean {
    return this.#depth > 0
  }
  /** Position for backtracking. */
  get position(): number {
    return this.#next
  }
  goBack(position: number): void {
    this.#next = position
  }

  peek(): Token {
    // The last token repeats at the end of the input.
    return this.#tokens[Math.min(this.#next, this.#tokens.length - 1)] as Token
  }

  take(): Token {
    const token = this.peek()
    if (token.kind === 'open') this.#actionLine = token.line
    this.#next++
    return token
  }

  skipSpace(): void {
    while (this.peek().kind === 'space') this.#next++
  }

  peekNonSpace(): Token {
    this.skipSpace()
    return this.peek()
  }

  takeNonSpace(): Token {
    this.skipSpace()
    return this.take()
  }

  unexpected(token: Token, context: string): never {
    if (token.kind !== 'failure') this.fail(`unexpected ${showToken(token)} in ${context}`)
    if (this.#actionLine === 0 || this.#actionLine === token.line) this.fail(token.text)
    const start = `started at ${this.#name}:${this.#actionLine}`
    this.fail(`${token.text}${token.text.endsWith(' action') ? '' : ' in action'} ${start}`)
  }

  fail(message: string): never {
    const { line } = this.#tokens[Math.min(Math.max(this.#next - 1, 0), this.#tokens.length - 1)] as Token
    throw templateFailure('template-malformed', `template: ${this.#name}:${line}: ${message}`)
  }

  deeper<T>(run: () => T): T {
    if (this.#depth >= DEPTH_MAX) this.fail(`more than ${DEPTH_MAX} levels`)
    this.#depth++
    const result = run()
    this.#depth--
    return result
  }
}
