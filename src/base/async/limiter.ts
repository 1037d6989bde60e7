/** Limits concurrency: runs at most `max` functions at once, first come, first served. */
export class Limiter {
  readonly #max: number
  readonly #waiting: (() => void)[] = []
  #running = 0

  constructor(max: number) {
    this.#max = max
  }

  /** True when the next function would have to wait. */
  get isFull(): boolean {
    return this.#running >= this.#max
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.isFull)
      await new Promise<void>(resolve => {
        this.#waiting.push(resolve)
      })
    else this.#running++
    try {
      return await work()
    } finally {
      // The next in line takes over this slot, so that no later caller can take it.
      const next = this.#waiting.shift()
      if (next === undefined) this.#running--
      else next()
    }
  }
}
