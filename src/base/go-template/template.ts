import { Executor } from './execute.ts'
import { BUILTINS, type TemplateFunctions } from './functions.ts'
import { TemplateBudget } from './errors-and-limits.ts'
import { parse, type Definitions } from './parser.ts'
import type { Value } from './value.ts'

export interface RunOptions {
  /** Whether a missing map key is an error; otherwise it prints `<no value>`. */
  readonly isMissingKeyFailure?: boolean
  readonly budget?: TemplateBudget
  /** Replacements for functions of the same names. */
  readonly functions?: TemplateFunctions
}

/** A template in the syntax of Go's text/template, with its builtins and the given functions. */
export class GoTemplate {
  readonly #name: string
  readonly #source: string
  readonly #functions: TemplateFunctions
  readonly #definitions: Definitions

  /**
   * @param name the template's name in messages
   * @throws ShoalError `template-malformed`, `template-too-costly`
   */
  constructor(name: string, source: string, functions: TemplateFunctions = {}, budget = new TemplateBudget()) {
    this.#name = name
    this.#source = source
    this.#functions = { ...BUILTINS, ...functions }
    const isFunction = (word: string): boolean => Object.hasOwn(this.#functions, word)
    this.#definitions = parse({ name, text: source, isFunction, budget })
  }

  /** @throws ShoalError `template-unknown-field`, `template-failed`, `template-too-costly`, in Go's words */
  run(data: Value, options: RunOptions = {}): string {
    const output: string[] = []
    const execution = {
      name: this.#name,
      source: this.#source,
      definitions: this.#definitions,
      functions: { ...this.#functions, ...options.functions },
      isMissingKeyFailure: options.isMissingKeyFailure ?? false,
      budget: options.budget ?? new TemplateBudget(),
    }
    new Executor(execution, this.#name, data, output).run(data)
    return output.join('')
  }
}
