import type { Clock, Timer } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'

/** A restartable timeout. Its signal aborts when it expires, when the outer signal aborts, or on disposal. */
export class Deadline implements Disposable {
  readonly signal: AbortSignal
  readonly #controller = new AbortController()
  readonly #clock: Clock
  readonly #limitMs: number
  #timer: Timer | undefined
  #hasExpired = false

  constructor(clock: Clock, limitMs: number, outer: AbortSignal) {
    this.signal = AbortSignal.any([outer, this.#controller.signal])
    this.#clock = clock
    this.#limitMs = limitMs
    this.restart()
  }

  get hasExpired(): boolean {
    return this.#hasExpired
  }

  /** Stops the timer until restart() is called. */
  pause(): void {
    this.#timer?.cancel()
  }

  restart(): void {
    this.pause()
    this.#timer = this.#clock.after(this.#limitMs, () => {
      this.#hasExpired = true
      const message = `no answer within ${this.#limitMs / 1000} s`
      this.#controller.abort(new ShoalError('deadline-exceeded', 'node-unreachable', message))
    })
  }

  [Symbol.dispose](): void {
    this.pause()
    this.#controller.abort()
  }
}
