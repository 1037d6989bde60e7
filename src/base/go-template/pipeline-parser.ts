import { showNode, type Command, type Operand, type Pipeline } from './nodes.ts'
import { quoteText, unquote } from './quote.ts'
import type { TokenReader } from './token-reader.ts'
import type { Token, TokenKind } from './tokens.ts'

/** Limit for variables in scope. */
const VARIABLES_MAX = 1000
const BEGINS_COMMAND: ReadonlySet<TokenKind> = new Set([
  'bool',
  'character',
  'dot',
  'field',
  'name',
  'nil',
  'number',
  'text literal',
  'variable',
])

const INT_LIMIT = 2n ** 63n
const DIGITS = /^(?:0[xX]_?[\da-fA-F](?:_?[\da-fA-F])*|0[oO]?(?:_?[0-7])*|0[bB](?:_?[01])+|[1-9](?:_?\d)*)$/

const NUMBER_LENGTH_MAX = 400

/** Parses the pipeline between the braces. */
export class PipelineParser {
  readonly #reader: TokenReader
  readonly #isFunction: (name: string) => boolean
  #variables: string[] = ['$']
  constructor(reader: TokenReader, isFunction: (name: string) => boolean) {
    this.#reader = reader
    this.#isFunction = isFunction
  }

  /** Drops the variables that `run` declares. */
  scoped<T>(run: () => T): T {
    const known = this.#variables.length
    const result = run()
    this.#variables.length = known
    return result
  }

  /** Parses a nested template, which does not see the variables around it. */
  inNewScope<T>(run: () => T): T {
    const outer = this.#variables
    this.#variables = ['$']
    const result = run()
    this.#variables = outer
    return result
  }

  pipeline(context: string, end: 'close' | ')'): Pipeline {
    const at = this.#reader.peekNonSpace().at
    const { variables, isAssignment } = this.#declarations(context)
    const commands: Command[] = []
    while (true) {
      const token = this.#reader.peekNonSpace()
      const isEnd = end === 'close' ? token.kind === 'close' : isPunctuation(token, ')')
      if (isEnd) {
        this.#reader.takeNonSpace()
        this.#checkPipeline(commands, context)
        return { kind: 'pipeline', variables, isAssignment, commands, at }
      }
      if (!BEGINS_COMMAND.has(token.kind) && !isPunctuation(token, '('))
        this.#reader.unexpected(this.#reader.takeNonSpace(), context)
      commands.push(this.#command())
    }
  }

  #checkPipeline(commands: readonly Command[], context: string): void {
    if (commands.length === 0) this.#reader.fail(`missing value for ${context}`)
    const stage = commands.findIndex(
      ({ operands }, at) => at > 0 && ['literal', 'dot', 'nil'].includes(operands[0]?.kind ?? ''),
    )
    if (stage > 0) this.#reader.fail(`non executable command in pipeline stage ${stage + 1}`)
  }

  /** $x := or $x = or $i, $x := */
  #declarations(context: string): { readonly variables: readonly string[]; readonly isAssignment: boolean } {
    const variables: string[] = []
    while (this.#reader.peekNonSpace().kind === 'variable') {
      const from = this.#reader.position
      const variable = this.#reader.takeNonSpace()
      const sign = this.#reader.peekNonSpace()
      if (isPunctuation(sign, ',')) {
        this.#reader.takeNonSpace()
        variables.push(variable.text)
        this.#declare(variable.text)
        if (context !== 'range' || variables.length > 1) this.#reader.fail(`too many declarations in ${context}`)
        if (this.#reader.peekNonSpace().kind !== 'variable') this.#reader.fail('range can only initialize variables')
        continue
      }
      if (isPunctuation(sign, ':=') || isPunctuation(sign, '=')) {
        this.#reader.takeNonSpace()
        variables.push(variable.text)
        this.#declare(variable.text)
        return { variables, isAssignment: sign.text === '=' }
      }
      this.#reader.goBack(from)
      break
    }
    return { variables, isAssignment: false }
  }

  #declare(name: string): void {
    if (this.#variables.length >= VARIABLES_MAX) this.#reader.fail(`more than ${VARIABLES_MAX} variables`)
    this.#variables.push(name)
  }

  #command(): Command {
    const operands: Operand[] = []
    const { at } = this.#reader.peekNonSpace()
    while (true) {
      this.#reader.skipSpace()
      const operand = this.#operand()
      if (operand !== undefined) operands.push(operand)
      const token = this.#reader.take()
      if (token.kind === 'space') continue
      if (token.kind === 'close' || isPunctuation(token, ')')) this.#reader.goBack(this.#reader.position - 1)
      else if (!isPunctuation(token, '|')) this.#reader.unexpected(token, 'operand')
      if (operands.length === 0) this.#reader.fail('empty command')
      return { kind: 'command', operands, at }
    }
  }

  /** A value with the fields that follow it. */
  #operand(): Operand | undefined {
    const value = this.#term()
    const next = this.#reader.peek()
    if (value === undefined || next.kind !== 'field') return value
    const names: string[] = []
    while (this.#reader.peek().kind === 'field') names.push(this.#reader.take().text.slice(1))
    if (value.kind === 'field' || value.kind === 'variable')
      return { ...value, names: [...value.names, ...names], at: next.at }
    if (value.kind === 'literal' || value.kind === 'nil' || value.kind === 'dot')
      this.#reader.fail(`unexpected . after term ${quoteText(showNode(value))}`)
    return { kind: 'chain', of: value, names, at: next.at }
  }

  #term(): Operand | undefined {
    const token = this.#reader.peekNonSpace()
    const { at, text } = token
    if (isPunctuation(token, '(')) {
      this.#reader.takeNonSpace()
      return this.#reader.deeper(() => this.pipeline('parenthesized pipeline', ')'))
    }
    if (!BEGINS_COMMAND.has(token.kind)) return undefined
    this.#reader.takeNonSpace()
    switch (token.kind) {
      case 'name':
        if (!this.#isFunction(text)) this.#reader.fail(`function ${quoteText(text)} not defined`)
        return { kind: 'function', name: text, at }
      case 'field':
        return { kind: 'field', names: [text.slice(1)], at }
      case 'variable':
        if (!this.#variables.includes(text)) this.#reader.fail(`undefined variable ${quoteText(text)}`)
        return { kind: 'variable', name: text, names: [], at }
      case 'bool':
        return { kind: 'literal', value: text === 'true', source: text, at }
      case 'number':
      case 'character':
        return { kind: 'literal', value: this.#number(token), source: text, at }
      case 'text literal':
        return { kind: 'literal', value: this.#unquoted(token), source: text, at }
      default:
        return { kind: token.kind === 'nil' ? 'nil' : 'dot', at }
    }
  }

  #number({ kind, text }: Token): bigint | number {
    if (kind === 'number') {
      const number = readNumber(text)
      return typeof number === 'string' ? this.#reader.fail(number) : number
    }
    const character = unquote(text.slice(1, -1), "'") ?? ''
    if (Array.from(character).length !== 1) this.#reader.fail(`malformed character constant: ${text}`)
    return BigInt(character.codePointAt(0) ?? 0)
  }

  #unquoted({ text }: Token): string {
    const body = text.slice(1, -1)
    return text.startsWith('`')
      ? body.replaceAll('\r', '')
      : (unquote(body, '"') ?? this.#reader.fail('invalid syntax'))
  }

  templateName(context: string): { readonly name: string; readonly at: number } {
    const token = this.#reader.takeNonSpace()
    if (token.kind !== 'text literal') this.#reader.unexpected(token, context)
    return { name: this.#unquoted(token), at: token.at }
  }
}

function isPunctuation(token: Token, sign: string): boolean {
  return token.kind === 'sign' && token.text === sign
}

/** Parses a Go number literal, whole numbers to `bigint`. Returns the reason as text when it is invalid. */
function readNumber(source: string): bigint | number | string {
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
  const magnitude = parseFloatLiteral(digits.replaceAll('_', ''))
  if (!Number.isFinite(magnitude)) return `illegal number syntax: ${quoteText(source)}`
  return sign === '-' ? -magnitude : magnitude
}

function parseFloatLiteral(digits: string): number {
  const hex = /^0[xX]([\da-fA-F]*)\.?([\da-fA-F]*)[pP]([+-]?\d+)$/.exec(digits)
  if (hex === null) return /^(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?$/.test(digits) ? Number(digits) : NaN
  const [, whole = '', part = '', exponent = ''] = hex
  return parseInt(whole + part || '0', 16) * 2 ** (Number(exponent) - 4 * part.length)
}
