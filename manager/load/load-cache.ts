import type { NodeLoad, ReadLoadRequest, ReadLoadResponse, RecentLoad } from '../../src/api/generated/load.ts'
import { isSumKey, RECENT_KEY_PREFIX, selectLoad } from '../../src/api/swarm/load/select-load.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { ObjectStore } from '../store/object-store.ts'

/** How long nodes keep sending load samples after the last read. Readers poll every 10 s. */
const LEASE_MS = 25_000
/**
 * How long to wait for a first sample from every node: one heartbeat to request it, one to deliver it, and some slack.
 * Nodes of older versions never send samples.
 */
const WARM_UP_MS = 12_500
/** Age at which a node's sample is dropped: about three missed samples. */
const STALE_MS = 45_000
/** Interval and number of the samples that are kept of each host: half an hour. */
const RECENT_INTERVAL_MS = 30_000
const RECENT_SAMPLES_MAX = 60

/**
 * Caches the latest resource usage sample of each node in the leader's memory, while clients are reading them. A short
 * history of each host is always kept, because a node's own history is unreachable once the node is down.
 */
export class LoadCache {
  readonly #store: Pick<ObjectStore, 'view'>
  readonly #clock: Clock
  readonly #samples = new Map<string, { readonly load: NodeLoad; readonly atMs: number }>()
  readonly #recent = new Map<string, readonly RecentLoad[]>()
  #firstReadMs = 0
  #lastReadMs = -Infinity

  constructor(deps: { readonly store: Pick<ObjectStore, 'view'>; readonly clock: Clock }) {
    this.#store = deps.store
    this.#clock = deps.clock
  }

  /** Records the load sample of a heartbeat. Returns whether the node should send more samples. */
  exchange(nodeId: string, load: NodeLoad | undefined): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (load !== undefined && this.#isRecentDue(nodeId)) this.#addRecent(nodeId, load)
    if (nowMs - this.#lastReadMs > LEASE_MS) {
      if (this.#samples.size > 0) this.#samples.clear()
      return this.#isRecentDue(nodeId)
    }
    if (load === undefined) return true
    const view = this.#store.view()
    // Ignore samples of tasks that are not assigned to the reporting node.
    const tasks = load.tasks.filter(({ taskId, serviceId }) => {
      const task = view.get('task', taskId)
      return task?.nodeId === nodeId && task.serviceId === serviceId
    })
    this.#samples.set(nodeId, { load: { ...load, tasks }, atMs: nowMs })
    return true
  }

  read({ keys }: ReadLoadRequest): ReadLoadResponse {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#lastReadMs > LEASE_MS) this.#firstReadMs = nowMs
    this.#lastReadMs = nowMs
    const nodes = this.#store.view().list('node')
    const ready = new Set(nodes.filter(({ status }) => status?.state === 'ready').map(({ id }) => id))
    for (const [id, { atMs }] of this.#samples) if (!ready.has(id) || nowMs - atMs > STALE_MS) this.#samples.delete(id)
    const complete = (ready.size > 0 && this.#samples.size === ready.size) || nowMs - this.#firstReadMs >= WARM_UP_MS
    const samples = [...this.#samples].map(([id, { load }]) => [id, load] as const)
    const loads = selectLoad(samples, complete ? keys : keys.filter(key => !isSumKey(key)))
    const recentOf = keys.find(key => key.startsWith(RECENT_KEY_PREFIX))?.slice(RECENT_KEY_PREFIX.length)
    return { loads, complete, recent: this.#recent.get(recentOf ?? '') ?? [] }
  }

  #isRecentDue(nodeId: string): boolean {
    const last = this.#recent.get(nodeId)?.at(-1)
    return last === undefined || Math.abs(this.#clock.nowMs() - last.atMs) >= RECENT_INTERVAL_MS
  }

  #addRecent(nodeId: string, { microCpus, memoryBytes, diskPermille }: NodeLoad): void {
    const samples = this.#recent.get(nodeId) ?? []
    const sample = { atMs: Math.round(this.#clock.nowMs()), microCpus, memoryBytes, diskPermille }
    this.#recent.set(nodeId, [...samples, sample].slice(-RECENT_SAMPLES_MAX))
    if (samples.length > 0) return
    // Only a new node grows the map, so removed nodes are forgotten then.
    const view = this.#store.view()
    for (const id of this.#recent.keys()) if (view.get('node', id) === undefined) this.#recent.delete(id)
  }
}
