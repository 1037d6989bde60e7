import { byteLength } from './byte-text.ts'
import { CallFailure, templateFailure, type FailureCode, type TemplateBudget } from './errors-and-limits.ts'
import type { ParameterType, TemplateFunction, TemplateFunctions } from './functions.ts'
import { showNode, type Call, type Command, type Operand, type Pipeline } from './nodes.ts'
import type { Definitions } from './parser.ts'
import { quoteText } from './quote.ts'
import { ANY, GoMap, GoStruct, isTrue, typeOf, type Methods, type Value } from './value.ts'

export interface Execution {
  readonly name: string
  readonly source: string
  readonly definitions: Definitions
  readonly functions: TemplateFunctions
  /** Whether a missing map key is an error (Go's missingkey=error); otherwise it is no value. */
  readonly isMissingKeyFailure: boolean
  readonly budget: TemplateBudget
}

interface Variable {
  readonly name: string
  value: Value
}
type Node = Operand | Command | Call
/** No value was piped in. `undefined` cannot mark this, because it may be piped. */
const NOT_PIPED = Symbol('nothing')
type Piped = Value | typeof NOT_PIPED
interface MethodArguments {
  readonly operands: readonly Operand[]
  readonly piped: Piped
}
const NO_ARGUMENTS: MethodArguments = { operands: [], piped: NOT_PIPED }

/** Evaluates pipelines, and holds the variables of one run of a template. */
export class Evaluator {
  readonly #execution: Execution
  readonly #templateName: string
  readonly #variables: Variable[]
  /** The node that error messages name. */
  #node: Node | undefined
  constructor(execution: Execution, templateName: string, data: Value, caller?: Call) {
    this.#execution = execution
    this.#templateName = templateName
    this.#variables = [{ name: '$', value: data }]
    this.#node = caller
  }

  pointAt(node: Node): void {
    this.#node = node
  }

  /** Drops the variables that `run` declares. */
  scoped<T>(run: () => T): T {
    const known = this.#variables.length
    const result = run()
    this.#variables.length = known
    return result
  }

  setVariable(name: string, value: Value, isAssignment: boolean): void {
    if (!isAssignment) {
      this.#variables.push({ name, value })
      return
    }
    const variable = this.#variables.findLast(known => known.name === name)
    if (variable === undefined) this.fail(`undefined variable: ${name}`)
    variable.value = value
  }

  pipeline(dot: Value, pipeline: Pipeline): Value {
    this.#node = pipeline
    let value: Piped = NOT_PIPED
    for (const command of pipeline.commands) value = this.#command(dot, command, value)
    const result = value === NOT_PIPED || value === null ? undefined : value
    // For `range`, the executor sets these variables again in each iteration.
    for (const name of pipeline.variables) this.setVariable(name, result, pipeline.isAssignment)
    return result
  }

  #command(dot: Value, command: Command, piped: Piped): Value {
    this.#execution.budget.step()
    const [first, ...rest] = command.operands
    if (first === undefined) return undefined
    switch (first.kind) {
      case 'function':
        return this.#function(dot, first, command, rest, piped)
      case 'field':
      case 'variable':
      case 'chain':
        return this.#fields(dot, first, { operands: rest, piped })
      default:
        this.#node = first.kind === 'pipeline' ? this.#node : first
        if (rest.length > 0 || piped !== NOT_PIPED) this.fail(`can't give argument to non-function ${showNode(first)}`)
        if (first.kind === 'nil') this.fail('nil is not a command')
        return this.#operand(dot, first)
    }
  }

  /** The value of an operand in argument position. */
  #operand(dot: Value, operand: Operand): Value {
    if (operand.kind === 'pipeline') return this.#execution.budget.deeper(() => this.pipeline(dot, operand))
    this.#node = operand
    switch (operand.kind) {
      case 'dot':
        return dot
      case 'nil':
        return null
      case 'literal':
        return operand.value
      case 'function':
        return this.#function(dot, operand, operand, [], NOT_PIPED)
      default:
        return this.#fields(dot, operand, NO_ARGUMENTS)
    }
  }

  #fields(dot: Value, operand: Operand & { readonly names: readonly string[] }, given: MethodArguments): Value {
    this.#node = operand
    const hasArguments = given.operands.length > 0 || given.piped !== NOT_PIPED
    let value = dot
    if (operand.kind === 'chain') {
      if (operand.of.kind === 'nil') this.fail(`indirection through explicit nil in ${showNode(operand)}`)
      value = this.#operand(dot, operand.of)
    }
    if (operand.kind === 'variable') value = this.#variables.findLast(({ name }) => name === operand.name)?.value
    if (operand.names.length === 0 && hasArguments)
      this.fail(`can't give argument to non-function ${showNode(operand)}`)
    let type = typeOf(value)
    for (const [at, name] of operand.names.entries()) {
      const isLast = at === operand.names.length - 1
      const item = hasMethod(value, name)
        ? this.#method(dot, value.methods[name], name, isLast ? given : NO_ARGUMENTS)
        : this.#field(value, name, type, hasArguments && isLast)
      type = value instanceof GoMap && value.elementType === ANY ? ANY : typeOf(item)
      value = item
    }
    return value
  }

  #field(value: Value, name: string, type: string, hasArguments: boolean): Value {
    const { isMissingKeyFailure } = this.#execution
    if (value === undefined) {
      if (!isMissingKeyFailure) return undefined
      this.fail(`nil data; no entry for key ${quoteText(name)}`, 'template-unknown-field')
    }
    if (value === null) this.fail(`nil pointer evaluating ${ANY}.${name}`, 'template-unknown-field')
    if (value instanceof GoStruct && value.fields.has(name)) {
      if (hasArguments) this.fail(`${name} has arguments but cannot be invoked as function`)
      return value.fields.get(name)
    }
    if (!(value instanceof GoMap)) this.fail(`can't evaluate field ${name} in type ${type}`, 'template-unknown-field')
    if (hasArguments) this.fail(`${name} is not a method but has arguments`)
    const item = value.field(name)
    if (isMissingKeyFailure && item === undefined)
      this.fail(`map has no entry for key ${quoteText(name)}`, 'template-unknown-field')
    return item
  }

  #method(dot: Value, call: Methods[string] | undefined, name: string, { operands, piped }: MethodArguments): Value {
    const [first] = operands
    const count = operands.length + (piped === NOT_PIPED ? 0 : 1)
    if (count !== 1 || call === undefined) this.fail(`wrong number of args for ${name}: want 1 got ${count}`)
    const text = first === undefined ? this.#checked(piped as Value, 'string') : this.#argument(dot, first, 'string')
    return call(text as string)
  }

  #function(
    dot: Value,
    { name }: Operand & { readonly kind: 'function' },
    whole: Node,
    operands: readonly Operand[],
    piped: Piped,
  ): Value {
    this.#node = { kind: 'function', name, at: whole.at }
    const definition = this.#execution.functions[name]
    if (definition === undefined) this.fail(`${quoteText(name)} is not a defined function`)
    const count = operands.length + (piped === NOT_PIPED ? 0 : 1)
    const { parameters, rest } = definition
    const least = rest === undefined ? '' : 'at least '
    if (count < parameters.length || (rest === undefined && count > parameters.length))
      this.fail(`wrong number of args for ${name}: want ${least}${parameters.length} got ${count}`)
    if (name === 'and' || name === 'or') return this.#shortCircuit(dot, name === 'or', operands, piped)
    const args = operands.map((operand, at) => this.#argument(dot, operand, parameters[at] ?? rest ?? ANY))
    if (piped !== NOT_PIPED) args.push(this.#checked(piped, parameters[count - 1] ?? rest ?? ANY))
    if (name === 'call') this.#refuseCall(whole, operands[0], args[0])
    return this.#invoke(name, definition, args, whole)
  }

  #invoke(name: string, definition: TemplateFunction, args: readonly Value[], whole: Node): Value {
    try {
      for (const value of args) this.#execution.budget.chargeFor(value)
      const result = definition.call(...args)
      this.#execution.budget.chargeFor(result)
      return result
    } catch (error) {
      if (!(error instanceof CallFailure)) throw error
      this.#node = whole
      return this.fail(`error calling ${name}: ${error.message}`)
    }
  }

  /** Short-circuits: returns the first true operand (`or`) or the first false one (`and`), else the last. */
  #shortCircuit(dot: Value, isOr: boolean, operands: readonly Operand[], piped: Piped): Value {
    let value: Value
    for (const operand of operands) {
      value = this.#argument(dot, operand, ANY)
      if (isTrue(value) === isOr) return value
    }
    return piped === NOT_PIPED ? value : piped
  }

  /** Template values are never functions, so calling one is an error. */
  #refuseCall(whole: Node, operand: Operand | undefined, value: Value): never {
    this.#node = whole
    if (operand === undefined || value == null) this.fail('error calling call: call of nil')
    this.fail(`error calling call: non-function ${showNode(operand)} of type ${typeOf(value)}`)
  }

  #argument(dot: Value, operand: Operand, type: ParameterType): Value {
    if (type === ANY) return this.#operand(dot, operand)
    this.#node = operand
    if (operand.kind === 'nil') this.fail(`cannot assign nil to ${type}`)
    if (operand.kind !== 'literal') return this.#checked(this.#operand(dot, operand), type)
    const { value, source } = operand
    // As in Go, a float literal with a whole value, such as 2.0, fits an int parameter.
    if (type === 'int' && typeof value === 'number' && Number.isSafeInteger(value)) return BigInt(value)
    if (typeOf(value) !== type) this.fail(`expected ${type === 'int' ? 'integer' : type}; found ${source}`)
    return value
  }

  #checked(value: Value, type: ParameterType): Value {
    if (type === ANY) return value
    if (value === undefined) this.fail(`invalid value; expected ${type}`)
    if (typeOf(value) !== type) this.fail(`wrong type for value; expected ${type}; got ${typeOf(value)}`)
    return value
  }

  fail(message: string, code: FailureCode = 'template-failed'): never {
    const { name, source } = this.#execution
    const before = source.slice(0, this.#node?.at ?? 0)
    const lineStart = before.lastIndexOf('\n') + 1
    const place = `${name}:${before.split('\n').length}:${byteLength(before.slice(lineStart))}`
    const shown = this.#node === undefined ? '' : ` at <${showNode(this.#node)}>`
    throw templateFailure(code, `template: ${place}: executing ${quoteText(this.#templateName)}${shown}: ${message}`)
  }
}

function hasMethod(value: Value, name: string): value is GoMap | GoStruct {
  return (value instanceof GoMap || value instanceof GoStruct) && Object.hasOwn(value.methods, name)
}
