import { ShoalError } from '../errors.ts'
import { weightOf, type Value } from './value.ts'

/** Thrown when a template exceeds its budget. */
export class TooCostly extends Error {}

export interface Limits {
  /**
   * Maximum number of steps. Each parsed token is one, and so is each execution of a statement, command or loop
   * iteration.
   */
  readonly steps: number
  /** Characters that templates and their functions write or read. */
  readonly characters: number
}
const LIMITS: Limits = { steps: 200_000, characters: 16 * 1024 * 1024 }
/** Limit for the combined nesting depth of included templates, control structures and parentheses during execution. */
const DEPTH_MAX = 400

/**
 * Limits what templates may cost. All templates of one object share one budget, so that they cannot block the process
 * together.
 */
export class TemplateBudget {
  readonly #limits: Limits
  #steps = 0
  #characters = 0
  #depth = 0
  constructor(limits: Partial<Limits> = {}) {
    this.#limits = { ...LIMITS, ...limits }
  }

  step(): void {
    if (++this.#steps > this.#limits.steps) throw new TooCostly(`it takes more than ${this.#limits.steps} steps`)
  }

  chargeFor(value: Value): void {
    this.#characters += weightOf(value)
    if (this.#characters > this.#limits.characters)
      throw new TooCostly(`it handles more than ${this.#limits.characters} characters`)
  }

  deeper<T>(run: () => T): T {
    if (this.#depth >= DEPTH_MAX) throw new TooCostly(`exceeded maximum template depth (${DEPTH_MAX})`)
    this.#depth++
    try {
      return run()
    } finally {
      this.#depth--
    }
  }
}

export type FailureCode = 'template-malformed' | 'template-unknown-field' | 'template-failed' | 'template-too-costly'

/** Thrown by template functions. The executor puts the position in the template before the message. */
export class CallFailure extends Error {}

export function templateFailure(code: FailureCode, message: string): ShoalError {
  return new ShoalError('invalid-argument', code, message)
}
