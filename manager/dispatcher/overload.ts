import type { Clock, Timer } from '../../src/base/clock.ts'

/** A node counts as delayed for this long. */
const DELAY_WINDOW_MS = 60_000
/** Fewer delayed nodes than this never count as an overload. */
const DELAYED_NODES_MIN = 6
const DELAYED_SHARE_MIN = 0.1
/** An overload extends a deadline to this multiple at most. */
const DEADLINES_MAX = 6

/**
 * Detects an overloaded cluster from late heartbeats and registrations. A silent node is then more likely slow than
 * dead, and moving its tasks would slow the others further (D-959).
 */
export class Overload {
  readonly #clock: Clock
  readonly #nodeCount: () => number
  /** When each node was last late, oldest first. */
  readonly #delayedAtMs = new Map<string, number>()

  constructor(clock: Clock, nodeCount: () => number) {
    this.#clock = clock
    this.#nodeCount = nodeCount
  }

  /** The node's heartbeat or registration was late. */
  noteDelayed(nodeId: string): void {
    this.#delayedAtMs.delete(nodeId)
    this.#delayedAtMs.set(nodeId, this.#clock.monotonicMs())
  }

  /** A deadline for a silent node, which starts over if it ends during an overload. */
  deadline(start: (onEnd: () => void) => Timer, expire: () => void): Timer {
    let count = 1
    const onEnd = (): void => {
      if (count++ < DEADLINES_MAX && this.#isOverloaded()) timer = start(onEnd)
      else expire()
    }
    let timer = start(onEnd)
    return { cancel: () => timer.cancel() }
  }

  #isOverloaded(): boolean {
    for (const [nodeId, atMs] of this.#delayedAtMs) {
      if (this.#clock.monotonicMs() - atMs < DELAY_WINDOW_MS) break
      this.#delayedAtMs.delete(nodeId)
    }
    return this.#delayedAtMs.size >= Math.max(DELAYED_NODES_MIN, DELAYED_SHARE_MIN * this.#nodeCount())
  }
}
