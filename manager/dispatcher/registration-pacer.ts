import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { StoreRounds, type StoreRoundsDeps } from './store-rounds.ts'

const NODES_PER_ROUND_MAX = 200
/**
 * A registration that has queued for longer is refused. This is well below an agent's timeout, or the queue would admit
 * only nodes that are about to give up.
 */
const WAIT_MAX_MS = 6_000

/**
 * Admits a large cluster's registrations in rounds, as fast as the store's queue moves. If thousands of nodes
 * registered at once, their heartbeats would time out and all would register again.
 */
export class RegistrationPacer {
  readonly #clock: Clock
  readonly #rounds: StoreRounds

  constructor(deps: StoreRoundsDeps) {
    this.#clock = deps.clock
    this.#rounds = new StoreRounds(deps, NODES_PER_ROUND_MAX)
  }

  get isNeeded(): boolean {
    return this.#rounds.isNeeded
  }

  /**
   * Resolves when a node may register, in the order of the calls.
   * @throws ShoalError `too-many-registrations` (unavailable)
   */
  wait(signal: AbortSignal): Promise<void> {
    const endMs = this.#clock.monotonicMs() + WAIT_MAX_MS
    return this.#rounds.wait(() => {
      signal.throwIfAborted()
      if (this.#clock.monotonicMs() > endMs)
        throw new ShoalError('unavailable', 'too-many-registrations', 'many nodes register at once; try again')
      return 1
    })
  }
}
