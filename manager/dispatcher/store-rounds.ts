import type { Clock } from '../../src/base/clock.ts'
import type { ObjectStore } from '../store/object-store.ts'

/** Clusters with up to this many nodes need no pacing. */
const UNPACED_NODES_MAX = 500

export interface StoreRoundsDeps {
  readonly clock: Clock
  readonly store: ObjectStore
}

/**
 * Admits work in rounds, as fast as the store's queue moves: a round takes a millisecond on an idle leader, and as long
 * as a write on a busy one. So no rate has to be chosen for the machine.
 */
export class StoreRounds {
  readonly #deps: StoreRoundsDeps
  readonly #costMax: number
  #last: Promise<unknown> = Promise.resolve()
  #cost = 0

  /** @param costMax the total cost at which a round ends */
  constructor(deps: StoreRoundsDeps, costMax: number) {
    this.#deps = deps
    this.#costMax = costMax
  }

  get isNeeded(): boolean {
    return this.#deps.store.view().list('node').length > UNPACED_NODES_MAX
  }

  /** Resolves in the order of the calls. @param admit returns the cost of the work, or throws to refuse it */
  wait(admit: () => number): Promise<void> {
    const turn = this.#last.then(async () => {
      if (this.#cost >= this.#costMax) {
        this.#cost = 0
        await this.#deps.clock.sleep(0)
        // The empty transaction waits for the writes that are queued before it.
        await this.#deps.store.update(() => {})
      }
      this.#cost += admit()
    })
    this.#last = Promise.allSettled([turn])
    return turn
  }
}
