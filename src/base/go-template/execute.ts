import { Evaluator, type Execution } from './evaluate.ts'
import { TooCostly } from './errors-and-limits.ts'
import type { Call, Branch, Pipeline, Statement } from './nodes.ts'
import { showValue } from './print.ts'
import { quoteText } from './quote.ts'
import { GoList, GoMap, isTrue, type Value } from './value.ts'

/** Why a list of statements ended early. */
type Jump = 'break' | 'continue' | undefined

/** Executes one template, or one that it includes. */
export class Executor {
  readonly #execution: Execution
  readonly #templateName: string
  readonly #evaluator: Evaluator
  readonly #output: string[]
  constructor(execution: Execution, templateName: string, data: Value, output: string[], caller?: Call) {
    this.#execution = execution
    this.#templateName = templateName
    this.#evaluator = new Evaluator(execution, templateName, data, caller)
    this.#output = output
  }

  /** @throws ShoalError `template-unknown-field`, `template-failed`, `template-too-costly` */
  run(data: Value): void {
    const statements = this.#execution.definitions.get(this.#templateName) ?? []
    try {
      this.#statements(data, statements)
    } catch (error) {
      if (!(error instanceof TooCostly)) throw error
      this.#evaluator.fail(error.message, 'template-too-costly')
    }
  }

  #statements(dot: Value, statements: readonly Statement[]): Jump {
    return this.#execution.budget.deeper(() => {
      for (const statement of statements) {
        const jump = this.#statement(dot, statement)
        if (jump !== undefined) return jump
      }
      return undefined
    })
  }

  #statement(dot: Value, statement: Statement): Jump {
    this.#execution.budget.step()
    switch (statement.kind) {
      case 'text':
        this.#write(statement.text)
        return undefined
      case 'break':
      case 'continue':
        return statement.kind
      case 'pipeline': {
        const value = this.#evaluator.pipeline(dot, statement)
        if (statement.variables.length === 0) this.#write(value == null ? '<no value>' : showValue(value))
        return undefined
      }
      case 'template':
        this.#call(dot, statement)
        return undefined
      default:
        return this.#evaluator.scoped(() => this.#branch(dot, statement))
    }
  }

  #write(text: string): void {
    this.#execution.budget.chargeFor(text)
    this.#output.push(text)
  }

  #branch(dot: Value, branch: Branch): Jump {
    if (branch.kind === 'range') return this.#range(dot, branch)
    const value = this.#evaluator.pipeline(dot, branch.pipeline)
    if (!isTrue(value)) return this.#statements(dot, branch.otherwise)
    return this.#statements(branch.kind === 'with' ? value : dot, branch.body)
  }

  #range(dot: Value, { pipeline, body, otherwise }: Branch): Jump {
    const value = this.#evaluator.pipeline(dot, pipeline)
    let isEmpty = true
    for (const [key, item] of this.#items(value, pipeline)) {
      this.#execution.budget.step()
      isEmpty = false
      const jump = this.#evaluator.scoped(() => {
        this.#setLoopVariables(pipeline, key, item)
        return this.#statements(item, body)
      })
      if (jump === 'break') break
    }
    return isEmpty ? this.#statements(dot, otherwise) : undefined
  }

  *#items(value: Value, { variables }: Pipeline): Iterable<readonly [key: Value, item: Value]> {
    if (value === undefined || value === null) return
    if (value instanceof GoList) {
      for (const [at, item] of value.items.entries()) yield [BigInt(at), item]
    } else if (value instanceof GoMap) yield* value.entries
    else if (typeof value === 'bigint') {
      if (variables.length > 1) this.#evaluator.fail(`can't use ${value} to iterate over more than one variable`)
      for (let at = 0n; at < value; at++) yield [at, at]
    } else this.#evaluator.fail(`range can't iterate over ${showValue(value)}`)
  }

  #setLoopVariables({ variables, isAssignment }: Pipeline, key: Value, item: Value): void {
    const [first, second] = variables
    if (first === undefined) return
    this.#evaluator.setVariable(first, second === undefined ? item : key, isAssignment)
    if (second !== undefined) this.#evaluator.setVariable(second, item, isAssignment)
  }

  #call(dot: Value, call: Call): void {
    this.#evaluator.pointAt(call)
    if (!this.#execution.definitions.has(call.name))
      this.#evaluator.fail(`template ${quoteText(call.name)} not defined`)
    const data = call.pipeline === undefined ? undefined : this.#evaluator.pipeline(dot, call.pipeline)
    new Executor(this.#execution, call.name, data, this.#output, call).run(data)
  }
}
