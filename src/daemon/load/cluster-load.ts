import type { LoadKey, LoadMessage, LoadRequest, LoadSample } from '../../api/dashboard/live.ts'
import { LOAD_RANGES, type LoadRange } from '../../api/dashboard/load-ranges.ts'
import type { KeyLoad, NodeLoad, ReadLoadResponse } from '../../api/generated/load.ts'
import {
  isSumKey,
  LOAD_INTERVAL_MS,
  RECENT_KEY_PREFIX,
  selectLoad,
  type LoadSeries,
} from '../../api/swarm/load/select-load.ts'
import type { Clock } from '../../base/clock.ts'
import type { LoadBackend } from '../../http/live/live-backend.ts'
import type { ControlBackend } from '../../http/routes/control-backend.ts'
import type { LoadSampler } from './load-sampler.ts'
import { NodeSurvey, type AskNode, type SurveyListener } from './node-survey.ts'

const HISTORIES_MAX = 10
/**
 * Clusters of up to this many nodes count as small: all their nodes are queried directly, which is faster than waiting
 * two heartbeats for the load to reach the leader.
 */
const FEW_NODES = 32
/** How often the leader is polled while it still lacks the nodes' load reports. */
const WARM_UP_POLL_MS = 2_500
/** The history of more than FEW_NODES nodes is reused for this long. */
const CACHE_MS = 60_000
/** Interval for resending histories longer than an hour. They hold averages, so new samples cannot be appended. */
const REFRESH_MS = LOAD_RANGES['24h'].stepMs

export interface ClusterLoadDeps {
  readonly sampler: Pick<LoadSampler, 'latest' | 'history'>
  /** `nodeId` is empty outside a cluster. */
  readonly self: () => { readonly nodeId: string; readonly isManager: boolean }
  readonly control: Pick<ControlBackend, 'get' | 'list'>
  readonly readLeader: (keys: readonly LoadKey[], signal: AbortSignal) => Promise<ReadLoadResponse>
  readonly askNode: AskNode
  readonly clock: Clock
}

type Send = (message: LoadMessage) => void

/** Serves resource usage: the cluster's on a manager, otherwise this host's (docs/architecture/monitoring.md). */
export class ClusterLoad implements LoadBackend {
  readonly #deps: ClusterLoadDeps
  readonly #survey: NodeSurvey
  readonly #cache = new Map<
    `${LoadRange} ${LoadKey}`,
    { readonly atMs: number; readonly samples: readonly LoadSample[] }
  >()

  constructor(deps: ClusterLoadDeps) {
    this.#deps = deps
    this.#survey = new NodeSurvey(
      async (nodeId, question, signal) =>
        nodeId === deps.self().nodeId
          ? deps.sampler.history(question.keys, question.range)
          : deps.askNode(nodeId, question, signal),
      deps.clock,
    )
  }

  /** Ends when the signal aborts. Messages that wait for a slow reader are merged. */
  async *followLoad(request: LoadRequest, outer: AbortSignal): AsyncIterable<LoadMessage> {
    const life = new AbortController()
    const signal = AbortSignal.any([outer, life.signal])
    const histories = [...new Set(request.history)].slice(0, HISTORIES_MAX)
    const { range = '1h' } = request
    const keys = [...new Set([...request.latest, ...histories])]
    let pending: LoadMessage | undefined = { latest: this.#latestOf(this.#localLoad(keys)) }
    let wake = (): void => undefined
    const send: Send = ({ latest = pending?.latest, history }) => {
      const all = { ...pending?.history, ...history }
      pending = {
        ...(latest !== undefined && { latest }),
        ...(Object.keys(all).length > 0 && { history: all, ...(range !== '1h' && { range }) }),
      }
      wake()
    }
    signal.addEventListener('abort', () => wake(), { once: true })
    if (keys.length > 0) this.#followLatest(keys, send, signal).catch(() => life.abort())
    for (const key of histories) this.#followHistory(key, range, send, signal).catch(() => life.abort())
    try {
      while (!signal.aborted) {
        const message: LoadMessage | undefined = pending
        pending = undefined
        if (message === undefined) await new Promise<void>(resolve => (wake = resolve))
        else yield message
      }
    } finally {
      life.abort()
    }
  }

  async #followLatest(keys: readonly LoadKey[], send: Send, signal: AbortSignal): Promise<void> {
    const { self, readLeader, clock } = this.#deps
    for (let isFirst = true; ; isFirst = false) {
      // Without a leader, or with an older one, only this host's own load is sent.
      const read = self().isManager ? await readLeader(keys, signal).catch(() => undefined) : undefined
      if (read !== undefined || !isFirst)
        send({ latest: this.#latestOf([...(read?.loads ?? []), ...this.#localLoad(keys)]) })
      const isWarmingUp = read?.complete === false
      if (isFirst && isWarmingUp) void this.#askFewNodes(keys, send, signal)
      await clock.sleep(isWarmingUp ? WARM_UP_POLL_MS : LOAD_INTERVAL_MS, signal)
    }
  }

  /**
   * This host's latest load. A key is `cluster`, `node:ID`, `service:ID` or `task:ID`. A manager omits keys that are
   * summed over nodes, of which it has only a share.
   */
  #localLoad(keys: readonly LoadKey[]): readonly KeyLoad[] {
    const [{ nodeId, isManager }, { latest }] = [this.#deps.self(), this.#deps.sampler]
    if (latest === undefined) return []
    return selectLoad([[nodeId, latest]], isManager ? keys.filter(key => !isSumKey(key)) : keys)
  }

  async #askFewNodes(keys: readonly LoadKey[], send: Send, signal: AbortSignal): Promise<void> {
    const nodeIds = await this.#readyNodes(signal).catch(() => [])
    if (nodeIds.length === 0 || nodeIds.length > FEW_NODES) return
    const samples = new Map<string, NodeLoad>()
    const listener: SurveyListener = {
      onAnswer: (nodeId, { latest }) => {
        if (latest !== undefined && Array.isArray(latest.tasks)) samples.set(nodeId, latest)
      },
      onResult: () => send({ latest: this.#latestOf(selectLoad(samples, keys)) }),
    }
    await this.#survey.run(nodeIds, { keys: [], range: '1h' }, listener, signal)
  }

  async #followHistory(key: LoadKey, range: LoadRange, send: Send, signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#sendHistory(key, range, send, signal)
      if (range === '1h') return
      await this.#deps.clock.sleep(REFRESH_MS, signal)
    }
  }

  async #sendHistory(key: LoadKey, range: LoadRange, send: Send, signal: AbortSignal): Promise<void> {
    const { clock, self } = this.#deps
    for (const [other, { atMs }] of this.#cache) if (clock.monotonicMs() - atMs > CACHE_MS) this.#cache.delete(other)
    const cached = this.#cache.get(`${range} ${key}`)
    if (cached !== undefined) return send({ history: { [key]: cached.samples } })
    const { nodeId, isManager } = self()
    const localNodeIds = key.startsWith('node:') && key !== `node:${nodeId}` ? [] : [nodeId]
    const nodeIds = isManager
      ? await this.#nodesOf(key, range, signal).catch(() => (isSumKey(key) ? [] : localNodeIds))
      : localNodeIds
    const [sum, nowMs] = [new HistorySum(range), clock.nowMs()]
    const listener: SurveyListener = {
      onAnswer: (_, { history, range: answered = '1h' }) => {
        const series = Object.hasOwn(history, key) ? history[key] : undefined
        // A Shoal 0.1.0 node always returns the last hour, whatever range was requested.
        if (series !== undefined && answered === range) sum.add(series)
      },
      onResult: () => send({ history: { [key]: sum.samples(nowMs) } }),
    }
    await this.#survey.run(nodeIds, { keys: [key], range }, listener, signal)
    if (isManager && range === '1h' && key.startsWith('node:') && sum.samples(nowMs).length === 0)
      await this.#sendRecent(key, send, signal)
    if (nodeIds.length > FEW_NODES && !signal.aborted && this.#cache.size < HISTORIES_MAX)
      this.#cache.set(`${range} ${key}`, { atMs: clock.monotonicMs(), samples: sum.samples(nowMs) })
  }

  /** Sends the leader's last samples of a node that does not answer. */
  async #sendRecent(key: LoadKey, send: Send, signal: AbortSignal): Promise<void> {
    const read = await this.#deps.readLeader([key.replace('node:', RECENT_KEY_PREFIX)], signal).catch(() => undefined)
    const samples = (read?.recent ?? []).map(({ atMs, microCpus, memoryBytes, diskPermille }) =>
      loadSample(atMs, microCpus / 1e6, memoryBytes, diskPermille / 1000),
    )
    if (samples.length > 0) send({ history: { [key]: samples } })
  }

  /** The nodes that may have samples of a key. */
  async #nodesOf(key: LoadKey, range: LoadRange, signal: AbortSignal): Promise<readonly string[]> {
    const { control } = this.#deps
    const id = key.slice(key.indexOf(':') + 1)
    if (key.startsWith('node:')) return [id]
    if (key.startsWith('task:')) {
      const task = await control.get('task', id, signal).catch(() => undefined)
      if (task !== undefined) return task.nodeId === '' ? [] : [task.nodeId]
    }
    const ready = await this.#readyNodes(signal)
    // Ask every node, not only those with known tasks: nodes also keep samples of tasks that the managers have deleted.
    if (key === 'cluster' || range !== '1h' || ready.length <= FEW_NODES) return ready
    if (!key.startsWith('service:')) return []
    const used = new Set((await control.list('task', { service: [id] }, signal)).map(({ nodeId }) => nodeId))
    return ready.filter(nodeId => used.has(nodeId))
  }

  async #readyNodes(signal: AbortSignal): Promise<readonly string[]> {
    const nodes = await this.#deps.control.list('node', {}, signal)
    return nodes.filter(({ status }) => status?.state === 'ready').map(({ id }) => id)
  }

  #latestOf(loads: readonly KeyLoad[]): Readonly<Record<LoadKey, LoadSample>> {
    const nowMs = this.#deps.clock.nowMs()
    return Object.fromEntries(
      loads.map(({ key, microCpus, memoryBytes, diskPermille: disk }) => [
        key,
        loadSample(nowMs, microCpus / 1e6, memoryBytes, disk === undefined ? undefined : disk / 1000),
      ]),
    )
  }
}

/** Adds up the nodes' shares of one key as they arrive, by the age of the samples. */
class HistorySum {
  readonly #range: LoadRange
  readonly #rows: (number[] | undefined)[]

  constructor(range: LoadRange) {
    this.#range = range
    this.#rows = new Array<number[] | undefined>(LOAD_RANGES[range].steps).fill(undefined)
  }

  add({ cpus, memoryBytes, disk }: LoadSeries): void {
    for (let age = 0; age < this.#rows.length; age++) {
      const [used, bytes, share] = [cpus[age], memoryBytes[age], disk?.[age]]
      if (typeof used !== 'number' || typeof bytes !== 'number') continue
      const [usedBefore = 0, bytesBefore = 0] = this.#rows[age] ?? []
      this.#rows[age] = [usedBefore + used, bytesBefore + bytes, ...(typeof share === 'number' ? [share] : [])]
    }
  }

  /** Oldest first. */
  samples(nowMs: number): readonly LoadSample[] {
    const { stepMs } = LOAD_RANGES[this.#range]
    const newestMs = this.#range === '1h' ? nowMs : nowMs - (nowMs % stepMs)
    return this.#rows
      .flatMap((row, age): readonly LoadSample[] => {
        if (row === undefined) return []
        const [cpus = 0, memoryBytes = 0, disk] = row
        return [loadSample(newestMs - age * stepMs, cpus, memoryBytes, disk)]
      })
      .reverse()
  }
}

function loadSample(atMs: number, cpus: number, memoryBytes: number, disk: number | undefined): LoadSample {
  const rounded = Math.round(cpus * 1e4) / 1e4
  return disk === undefined ? [atMs, rounded, memoryBytes] : [atMs, rounded, memoryBytes, disk]
}
