import { templateFailure, TooCostly, type TemplateBudget } from './errors-and-limits.ts'
import type { Branch, Statement } from './nodes.ts'
import { PipelineParser } from './pipeline-parser.ts'
import { quoteText } from './quote.ts'
import { TokenReader } from './token-reader.ts'
import type { Token } from './tokens.ts'

/** Templates by name. The main one has the name of the source. */
export type Definitions = ReadonlyMap<string, readonly Statement[]>

export interface Source {
  readonly name: string
  readonly text: string
  readonly isFunction: (name: string) => boolean
  readonly budget: TemplateBudget
}

/** @throws ShoalError `template-malformed`, in Go's words, `template-too-costly` */
export function parse(source: Source): Definitions {
  try {
    return new Parser(source).run()
  } catch (error) {
    if (!(error instanceof TooCostly)) throw error
    throw templateFailure('template-too-costly', `template: ${source.name}: ${error.message}`)
  }
}

class Parser {
  readonly #name: string
  readonly #reader: TokenReader
  readonly #pipelines: PipelineParser
  readonly #definitions = new Map<string, readonly Statement[]>()
  #loopDepth = 0
  constructor({ name, text, isFunction, budget }: Source) {
    this.#name = name
    this.#reader = new TokenReader(name, text, () => budget.step())
    this.#pipelines = new PipelineParser(this.#reader, isFunction)
  }

  run(): Definitions {
    const { statements, end } = this.#statements()
    if (end !== 'EOF') this.#reader.fail(`unexpected {{${end}}}`)
    return this.#definitions.set(this.#name, statements)
  }

  /** Reads up to and including {{end}}, {{else}} or the end of the text. */
  #statements(): { readonly statements: readonly Statement[]; readonly end: 'EOF' | 'end' | 'else' } {
    const statements: Statement[] = []
    while (true) {
      const token = this.#reader.take()
      if (token.kind === 'text') statements.push({ kind: 'text', text: token.text, at: token.at })
      else if (token.kind === 'end') return { statements, end: 'EOF' }
      else if (token.kind !== 'open') this.#reader.unexpected(token, 'input')
      else {
        const word = this.#reader.peekNonSpace()
        if (word.kind === 'keyword' && (word.text === 'end' || word.text === 'else')) {
          this.#reader.takeNonSpace()
          return { statements, end: word.text }
        }
        const statement = word.kind === 'keyword' ? this.#keyword(word) : this.#pipelines.pipeline('command', 'close')
        if (statement !== undefined) statements.push(statement)
      }
    }
  }

  #keyword(word: Token): Statement | undefined {
    switch (word.text) {
      case 'if':
      case 'with':
      case 'range':
        this.#reader.takeNonSpace()
        return this.#branch(word.text, word.at)
      case 'break':
      case 'continue':
        this.#reader.takeNonSpace()
        if (this.#reader.peekNonSpace().kind !== 'close')
          this.#reader.unexpected(this.#reader.takeNonSpace(), `{{${word.text}}}`)
        this.#reader.takeNonSpace()
        if (this.#loopDepth === 0) this.#reader.fail(`{{${word.text}}} outside {{range}}`)
        return { kind: word.text, at: word.at }
      case 'template':
        this.#reader.takeNonSpace()
        return this.#call()
      case 'block':
        this.#reader.takeNonSpace()
        return this.#block()
      case 'define':
        if (this.#reader.isNested) return this.#pipelines.pipeline('command', 'close')
        this.#reader.takeNonSpace()
        this.#define()
        return undefined
      default:
        return this.#pipelines.pipeline('command', 'close')
    }
  }

  #branch(kind: Branch['kind'], at: number): Branch {
    return this.#pipelines.scoped(() => this.#readBranch(kind, at))
  }

  #readBranch(kind: Branch['kind'], at: number): Branch {
    const pipeline = this.#pipelines.pipeline(kind, 'close')
    if (kind === 'range') this.#loopDepth++
    const body = this.#reader.deeper(() => this.#statements())
    if (kind === 'range') this.#loopDepth--
    let otherwise: readonly Statement[] = []
    if (body.end === 'else') otherwise = this.#otherwise(kind)
    else if (body.end === 'EOF') this.#reader.fail('unexpected EOF')
    else this.#close('end')
    return { kind, pipeline, body: body.statements, otherwise, at }
  }

  /** Parses the else branch, starting after the `else` keyword. {{else if …}} needs no {{end}} of its own. */
  #otherwise(kind: Branch['kind']): readonly Statement[] {
    const word = this.#reader.peekNonSpace()
    if (kind !== 'range' && word.kind === 'keyword' && word.text === kind) {
      this.#reader.takeNonSpace()
      return [this.#reader.deeper(() => this.#branch(kind, word.at))]
    }
    this.#close('else')
    const rest = this.#reader.deeper(() => this.#statements())
    if (rest.end === 'EOF') this.#reader.fail('unexpected EOF')
    if (rest.end === 'else') this.#reader.fail('expected end; found {{else}}')
    this.#close('end')
    return rest.statements
  }

  #close(context: string): void {
    const token = this.#reader.takeNonSpace()
    if (token.kind !== 'close') this.#reader.unexpected(token, context)
  }

  #call(): Statement {
    const { name, at } = this.#pipelines.templateName('template clause')
    if (this.#reader.peekNonSpace().kind !== 'close')
      return { kind: 'template', name, pipeline: this.#pipelines.pipeline('template clause', 'close'), at }
    this.#reader.takeNonSpace()
    return { kind: 'template', name, pipeline: undefined, at }
  }

  /** {{block}}: defines a template and includes it in place. */
  #block(): Statement {
    const { name, at } = this.#pipelines.templateName('block clause')
    const pipeline = this.#pipelines.pipeline('block clause', 'close')
    this.#body(name)
    return { kind: 'template', name, pipeline, at }
  }

  #define(): void {
    const { name } = this.#pipelines.templateName('define clause')
    this.#close('define clause')
    this.#body(name)
  }

  /** The body of a {{define}}, which does not see the variables around it. */
  #body(name: string): void {
    const loops = this.#loopDepth
    this.#loopDepth = 0
    const body = this.#pipelines.inNewScope(() => this.#reader.deeper(() => this.#statements()))
    if (body.end === 'EOF') this.#reader.fail('unexpected EOF')
    if (body.end === 'else') this.#reader.fail('unexpected {{else}}')
    this.#close('end')
    this.#loopDepth = loops
    const isEmpty = (statements: readonly Statement[]): boolean =>
      statements.every(statement => statement.kind === 'text' && statement.text.trim() === '')
    const before = this.#definitions.get(name)
    if (before !== undefined && !isEmpty(before) && !isEmpty(body.statements))
      this.#reader.fail(`template: multiple definition of template ${quoteText(name)}`)
    if (before === undefined || isEmpty(before)) this.#definitions.set(name, body.statements)
  }
}
