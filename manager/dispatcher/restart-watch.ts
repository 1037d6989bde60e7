import type { HostProbe } from '../../src/api/generated/dispatcher.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { Clock } from '../../src/base/clock.ts'
import { isRestarting } from '../store/node-status.ts'

/** Hosts that one node is asked to probe at a time. The others wait for their turn. */
const PROBED_MAX = 16
/** Unanswered probes that it takes, because one may be lost. */
const MISSES_MIN = 2
/**
 * Heartbeat periods from the last answered probe to the unanswered one that decides. Within that time a node that
 * reaches the host has reported so, and overrules one that does not.
 */
const SILENT_PERIODS = 1.5

interface Watched {
  answeredAtMs: number
  misses: number
}

/**
 * Decides from the other nodes' probes whether the host of a restarting daemon still carries its tasks' traffic. With
 * no report there is no verdict, and the daemon has its whole time (D-1220).
 */
export class RestartWatch {
  readonly #clock: Clock
  /** By node id, in the order of the announcements. */
  readonly #watched = new Map<string, Watched>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Takes a node as it is stored now. */
  observe({ id, status }: Node): void {
    if (!isRestarting({ status }) || status?.answersProbes !== true) this.forget(id)
    else if (!this.#watched.has(id)) this.#watched.set(id, { answeredAtMs: this.#clock.monotonicMs(), misses: 0 })
  }

  forget(nodeId: string): void {
    this.#watched.delete(nodeId)
  }

  /** The ids of the nodes whose hosts this one is to probe. */
  wantedFrom(nodeId: string): readonly string[] {
    return [...this.#watched.keys()].filter(id => id !== nodeId).slice(0, PROBED_MAX)
  }

  /** @returns whether the probe shows that its host is lost */
  record({ nodeId, isAnswered, ageMs }: HostProbe, periodMs: number): boolean {
    const watched = this.#watched.get(nodeId)
    const sentAtMs = this.#clock.monotonicMs() - ageMs
    if (watched === undefined || sentAtMs < watched.answeredAtMs) return false
    if (isAnswered) {
      this.#watched.set(nodeId, { answeredAtMs: sentAtMs, misses: 0 })
      return false
    }
    return ++watched.misses >= MISSES_MIN && sentAtMs - watched.answeredAtMs >= SILENT_PERIODS * periodMs
  }
}
