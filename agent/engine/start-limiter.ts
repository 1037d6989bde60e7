import { availableParallelism } from 'node:os'
import type { Clock } from '../../src/base/clock.ts'
import { Limiter } from '../../src/base/async/limiter.ts'

/** Limit that keeps every processor busy. */
const AT_ONCE = Math.max(8, 2 * availableParallelism())
/**
 * Work that takes longer stops counting towards the limit: it is waiting for something external, such as a file server.
 */
const SLOW_WORK_MS = 5_000

/**
 * Limits how many containers start or end at once. Hundreds at once would block the processor and the event loop for
 * seconds, without being faster.
 */
export class StartLimiter {
  readonly #clock: Clock
  readonly #limiter: Limiter

  constructor(clock: Clock, atOnce = AT_ONCE) {
    this.#clock = clock
    this.#limiter = new Limiter(atOnce)
  }

  /** Runs `work` once the limit allows it, unless the signal has aborted by then. */
  async run<T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#limiter
        .run(async () => {
          signal?.throwIfAborted()
          const result = work()
          resolve(result)
          await this.#untilDoneOrSlow(result)
        })
        .catch(reject)
    })
  }

  /** Resolves when the work ends or exceeds SLOW_WORK_MS. */
  async #untilDoneOrSlow(work: Promise<unknown>): Promise<void> {
    const ended = new AbortController()
    const end = (): void => ended.abort(new Error('the work has ended'))
    work.then(end, end)
    await this.#clock.sleep(SLOW_WORK_MS, ended.signal).catch(() => undefined)
  }
}
