import type { Writable } from 'node:stream'
import { outcomeOf, timeText, type Step, type StepListener } from './build-steps.ts'

/** Progress for logs, in the format of `docker build --progress=plain`: each line begins with its step's number. */
export class PlainProgress implements StepListener {
  readonly #out: Writable
  /** The step that printed the last line; undefined once that step has ended. */
  #open: Step | undefined

  constructor(out: Writable) {
    this.#out = out
  }

  started(step: Step): void {
    if (this.#open === step) return
    if (this.#open !== undefined) this.#out.write(`#${this.#open.number} ...\n\n`)
    this.#open = step
    this.#line(step, step.vertex.name)
  }

  said(step: Step, line: string): void {
    this.started(step)
    this.#line(step, line)
  }

  ended(step: Step): void {
    const { vertex } = step
    const outcome = outcomeOf(vertex)
    const more = outcome === 'DONE' ? ` ${timeText(vertex)}` : outcome === 'ERROR' ? `: ${vertex.error}` : ''
    this.said(step, `${outcome}${more}\n`)
    this.#open = undefined
  }

  #line({ number }: Step, text: string): void {
    this.#out.write(`#${number} ${text}\n`)
  }
}
