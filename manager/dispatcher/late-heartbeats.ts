import type { Clock } from '../../src/base/clock.ts'

/** A heartbeat is late when it follows the previous one by this many periods. */
const LATE_PERIODS = 1.5
/** A node counts as slow for this long after a late heartbeat. */
const MEMORY_MS = 60_000
/** Fewer slow nodes say nothing about the others. */
const SLOW_NODES_MIN = 6
const SLOW_SHARE_MIN = 0.1

/**
 * Detects an overloaded cluster by heartbeats that do arrive, but late. A silent node is then more likely slow than
 * dead, and moving its tasks would slow the others further (D-959).
 */
export class LateHeartbeats {
  readonly #clock: Clock
  /** By node, the oldest first. */
  readonly #lateAtMs = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @param periods since the node's previous heartbeat on the same connection */
  note(nodeId: string, periods: number): void {
    if (periods < LATE_PERIODS) return
    this.#lateAtMs.delete(nodeId)
    this.#lateAtMs.set(nodeId, this.#clock.monotonicMs())
  }

  areCommon(nodeCount: number): boolean {
    for (const [nodeId, atMs] of this.#lateAtMs) {
      if (this.#clock.monotonicMs() - atMs < MEMORY_MS) break
      this.#lateAtMs.delete(nodeId)
    }
    return this.#lateAtMs.size >= Math.max(SLOW_NODES_MIN, SLOW_SHARE_MIN * nodeCount)
  }
}
