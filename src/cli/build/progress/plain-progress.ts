import type { Writable } from 'node:stream'
import { outcomeOf, timeText, type Step, type StepListener } from './build-steps.ts'

/** Progress for logs, in the format of `docker build --progress=plain`: each line begins with its step's number. */
export class PlainProgress implements StepListener {
  readonly #out: Writable
  /** The step that printed the last line; undefined once that step has ended. */
  #currentStep: Step | undefined

  constructor(out: Writable) {
    this.#out = out
  }

  started(step: Step): void {
    if (this.#currentStep === step) return
    if (this.#currentStep !== undefined) this.#out.write(`#${this.#currentStep.number} ...\n\n`)
    this.#currentStep = step
    this.#line(step, step.vertex.name)
  }

  logged(step: Step, line: string): void {
    this.started(step)
    this.#line(step, line)
  }

  ended(step: Step): void {
    const { vertex } = step
    const outcome = outcomeOf(vertex)
    const more = outcome === 'DONE' ? ` ${timeText(vertex)}` : outcome === 'ERROR' ? `: ${vertex.error}` : ''
    this.logged(step, `${outcome}${more}\n`)
    this.#currentStep = undefined
  }

  #line({ number }: Step, text: string): void {
    this.#out.write(`#${number} ${text}\n`)
  }
}
