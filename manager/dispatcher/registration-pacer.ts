import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectStore } from '../store/object-store.ts'

/** So many nodes may all register at once. */
const UNPACED_NODES_MAX = 500
const TASKS_PER_ROUND_MAX = 2_500
/** A registration itself costs as much as so many tasks. */
const NODE_AS_TASKS = 50
/** Well below an agent's timeout, or the queue would admit only nodes that are about to give up. */
const WAIT_MAX_MS = 6_000

/**
 * Admits the registrations of a large cluster in rounds, as fast as the store's queue moves. Each node gets all its
 * tasks and reports them again: if thousands did so at once, their heartbeats would time out, and all would begin anew.
 */
export class RegistrationPacer {
  readonly #clock: Clock
  readonly #store: ObjectStore
  #last: Promise<unknown> = Promise.resolve()
  #tasks = 0

  constructor({ clock, store }: { readonly clock: Clock; readonly store: ObjectStore }) {
    this.#clock = clock
    this.#store = store
  }

  get isNeeded(): boolean {
    return this.#store.view().list('node').length > UNPACED_NODES_MAX
  }

  /**
   * Resolves when a node with so many tasks may register, in the order of the calls.
   * @throws ShoalError `too-many-registrations` (unavailable)
   */
  wait(tasks: number, signal: AbortSignal): Promise<void> {
    const endMs = this.#clock.monotonicMs() + WAIT_MAX_MS
    const turn = this.#last.then(async () => {
      if (this.#tasks >= TASKS_PER_ROUND_MAX) {
        this.#tasks = 0
        await this.#clock.sleep(0)
        await this.#store.update(() => {})
      }
      signal.throwIfAborted()
      if (this.#clock.monotonicMs() > endMs)
        throw new ShoalError('unavailable', 'too-many-registrations', 'many nodes register at once; try again')
      this.#tasks += NODE_AS_TASKS + tasks
    })
    this.#last = Promise.allSettled([turn])
    return turn
  }
}
