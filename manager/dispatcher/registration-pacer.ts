import type { Clock } from '../../src/base/clock.ts'

const TASKS_PER_TURN_MAX = 2_500
/** A registration itself costs as much as so many tasks. */
const NODE_AS_TASKS = 50

/**
 * Spreads the registrations at a new leader over turns of the event loop. Each node gets all its tasks and reports them
 * again: if thousands did so at once, their heartbeats would time out, and they would all begin anew.
 */
export class RegistrationPacer {
  readonly #clock: Clock
  #last: Promise<void> = Promise.resolve()
  #tasks = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves when a node with so many tasks may register, in the order of the calls. */
  async wait(tasks: number, signal: AbortSignal): Promise<void> {
    this.#last = this.#last.then(async () => {
      if (!signal.aborted) this.#tasks += NODE_AS_TASKS + tasks
      if (this.#tasks < TASKS_PER_TURN_MAX) return
      this.#tasks = 0
      await this.#clock.sleep(0)
    })
    await this.#last
    signal.throwIfAborted()
  }
}
