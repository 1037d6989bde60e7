import type { LogPosition } from './proxy/access-log-files.ts'
import type { LogFilter } from './proxy/read-access-log.ts'
import type { AccessLogEntry, AccessLogMessage } from '../model/ingress-log-json.ts'
import { poll } from '../../../base/async/poll.ts'
import {
  byTime,
  entriesOf,
  inMessages,
  lossesOf,
  partsOf,
  unread,
  type ClusterLogParts,
  type LogNode,
} from '../api/cluster-log.ts'

/** Each takes one of the manager's connections to other nodes for as long as it is followed. */
export const FOLLOWED_NODES_MAX = 200
/** Entries wait this long for earlier ones of other nodes. */
const MERGE_MS = 400
const WAITING_MAX = 50_000
const RETRY_MS = 2_000
const LIST_NODES_MS = 5_000

export interface FollowParts extends ClusterLogParts {
  readonly listNodes: (signal: AbortSignal) => Promise<readonly LogNode[]>
}

/** Follows the logs of nodes, also of those that come back or join, and merges them by time. */
export class LogFollower {
  readonly #filter: LogFilter
  readonly #parts: FollowParts
  readonly #startMs: number
  readonly #followed = new Set<string>()
  readonly #warnings: AccessLogMessage[] = []
  #nodes = new Map<string, LogNode>()
  #waiting: AccessLogEntry[] = []

  /** @param startMs of nodes without a position, requests from this time on are shown */
  constructor(filter: LogFilter, startMs: number, parts: FollowParts) {
    this.#filter = filter
    this.#startMs = startMs
    this.#parts = parts
  }

  /** @param positions of the nodes that could be read; the caller has warned of the others */
  async *follow(
    nodes: readonly LogNode[],
    positions: ReadonlyMap<string, LogPosition>,
    outer: AbortSignal,
  ): AsyncIterable<AccessLogMessage> {
    const { clock } = this.#parts
    const done = new AbortController()
    const signal = AbortSignal.any([outer, done.signal])
    try {
      this.#nodes = new Map(nodes.map(node => [node.id, node]))
      for (const { id } of nodes) this.#start(id, positions.get(id), !positions.has(id), signal)
      this.#watchNodes(signal).catch(() => undefined)
      for (let isLast = false; !isLast;) {
        const ripe = this.#waiting.reduce((latest, { Time }) => (Time > latest ? Time : latest), '')
        await clock.sleep(MERGE_MS, signal)
        isLast = clock.nowMs() > (this.#filter.untilMs ?? Infinity) + 2 * MERGE_MS
        const all = this.#waiting.sort(byTime)
        const count = isLast ? all.length : all.findLastIndex(({ Time }) => Time <= ripe) + 1
        this.#waiting = all.slice(count)
        yield* this.#warnings.splice(0)
        yield* inMessages(all.slice(0, count))
      }
    } finally {
      done.abort()
    }
  }

  async #watchNodes(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#parts.clock.sleep(LIST_NODES_MS, signal)
      // Without a leader the nodes stay as they were.
      const nodes = await this.#parts.listNodes(signal).catch(() => [...this.#nodes.values()])
      this.#nodes = new Map(nodes.map(node => [node.id, node]))
      for (const { id } of nodes) if (!this.#followed.has(id)) this.#start(id, undefined, false, signal)
    }
  }

  #start(id: string, position: LogPosition | undefined, isWarned: boolean, signal: AbortSignal): void {
    this.#followed.add(id)
    // It rejects only when the signal aborts.
    this.#followNode(id, position, isWarned, signal).catch(() => undefined)
  }

  async #followNode(
    id: string,
    start: LogPosition | undefined,
    wasWarned: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#parts
    const sinceMs = start === undefined ? Math.max(this.#startMs, this.#filter.sinceMs ?? 0) : this.#filter.sinceMs
    let [after, isWarned] = [start ?? { file: 0, offset: 0 }, wasWarned]
    for (let node = this.#nodes.get(id); node !== undefined; node = this.#nodes.get(id)) {
      try {
        for await (const part of partsOf(node, { ...this.#filter, sinceMs, tail: 0, after }, this.#parts, signal)) {
          if (isWarned) this.#warnings.push({ Warning: { Message: `the log of node ${node.name} is read again` } })
          isWarned = false
          after = part.position
          this.#warnings.push(...lossesOf(node, part))
          this.#waiting.push(...entriesOf(node, part))
          // A slow client holds up the reading, and the rest stays in the node's files.
          await poll(() => this.#waiting.length < WAITING_MAX, { clock, intervalMs: MERGE_MS, signal })
        }
      } catch (error) {
        if (!isWarned) this.#warnings.push(unread(node, error))
        isWarned = true
      }
      await clock.sleep(RETRY_MS, signal)
    }
    this.#followed.delete(id)
  }
}
