import type { Clock, Timer } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'

/** A restartable timeout. Its signal aborts when it expires, when the outer signal aborts, or on disposal. */
export class Deadline implements Disposable {
  readonly signal: AbortSignal
  readonly #own = new AbortController()
  readonly #clock: Clock
  readonly #limitMs: number
  #timer: Timer | undefined
  #isOver = false

  constructor(clock: Clock, limitMs: number, outer: AbortSignal) {
    this.signal = AbortSignal.any([outer, this.#own.signal])
    this.#clock = clock
    this.#limitMs = limitMs
    this.restart()
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** Stops the timer until restart() is called. */
  pause(): void {
    this.#timer?.cancel()
  }

  restart(): void {
    this.pause()
    this.#timer = this.#clock.after(this.#limitMs, () => {
      this.#isOver = true
      const message = `no answer within ${this.#limitMs / 1000} s`
      this.#own.abort(new ShoalError('deadline-exceeded', 'node-unreachable', message))
    })
  }

  [Symbol.dispose](): void {
    this.pause()
    this.#own.abort()
  }
}
