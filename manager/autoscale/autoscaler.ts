import { replicasOf } from '../../src/api/swarm/defaults.ts'
import type { AutoscaleStatus, Service } from '../../src/api/generated/objects.ts'
import { occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import type { Clock } from '../../src/base/clock.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { QueryMetric } from '../../src/base/query-metric.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { ObjectStore, StoreView } from '../store/object-store.ts'
import { tryAutoscaleLabels, type AutoscaleSettings } from './autoscale-labels.ts'
import { decideReplicas, type Reading, type Wish } from './decide-replicas.ts'
import { readQuery, readUsages, TaskUsages } from './readings.ts'
import { NO_STATUS, withReplicas } from './scaled-service.ts'

/** Interval between checks for due services, with autoscaled services and without any. */
const POLL_MS = 1_000
const IDLE_POLL_MS = 5_000
const QUERY_TIMEOUT_MS = 5_000
/** Services checked concurrently, so that a metric source that hangs delays few others. */
const CONCURRENCY_MAX = 32
/** Tasks that a node measures for one heartbeat. */
const MEASURED_PER_NODE_MAX = 500
/** Time for tasks to start and for nodes to report their usage. Missing data is reported only after it. */
const WARM_UP_MS = 60_000
/**
 * A service's last scaling time is ignored if it is further in the future than this: a leader with a wrong clock wrote
 * it.
 */
const CLOCK_ERROR_MS = 60_000

/** State of one service during this leadership. */
interface WatchedService {
  readonly sinceMs: number
  readonly dueAtMs: number
  /** The replica counts that the metrics asked for within the scale-down cool-down. */
  readonly wishes: readonly Wish[]
}

export interface AutoscalerDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  /** Absent: Prometheus cannot be queried. */
  readonly queryMetric?: QueryMetric
}

/**
 * Scales services whose labels ask for it. Its measurements and past results are lost with the leadership: the next
 * leader scales up once nodes have reported, and down after a whole cool-down (D-895).
 */
export class Autoscaler implements AsyncDisposable {
  readonly usages = new TaskUsages()
  readonly #deps: AutoscalerDeps
  readonly #group: TaskGroup
  #watched: ReadonlyMap<string, WatchedService> = new Map()

  constructor(components: AutoscalerDeps) {
    this.#deps = components
    this.#group = new TaskGroup(components.logger)
  }

  start(): void {
    this.#group.run('autoscaler', async signal => {
      for (;;) {
        await this.#deps.clock.sleep(this.#watched.size === 0 ? IDLE_POLL_MS : POLL_MS, signal)
        await this.#scaleDueServices(signal)
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** Tasks of a node that have to be measured; empty without autoscaled services. */
  measuredTasks(nodeId: string): readonly string[] {
    if (this.#watched.size === 0) return []
    return this.#deps.store
      .view()
      .tasksOfNode(nodeId)
      .filter(task => this.#watched.has(task.serviceId) && occupiesSlot(task) && stateOf(task) === 'running')
      .slice(0, MEASURED_PER_NODE_MAX)
      .map(task => task.id)
  }

  async #scaleDueServices(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#deps
    const nowMs = clock.nowMs()
    const due: (readonly [Service, AutoscaleSettings, WatchedService])[] = []
    const watched = new Map<string, WatchedService>()
    for (const service of store.view().list('service')) {
      const settings = tryAutoscaleLabels(service.spec)
      if (settings === undefined || typeof settings === 'string') continue
      const known = this.#watched.get(service.id) ?? { sinceMs: nowMs, dueAtMs: nowMs, wishes: [] }
      const isDue = known.dueAtMs <= nowMs
      watched.set(service.id, isDue ? { ...known, dueAtMs: nowMs + settings.periodMs } : known)
      if (isDue) due.push([service, settings, known])
    }
    this.#watched = watched
    this.usages.prune(clock.monotonicMs())
    for (let at = 0; at < due.length; at += CONCURRENCY_MAX)
      await Promise.all(
        due.slice(at, at + CONCURRENCY_MAX).map(async each => this.#scaleService(watched, each, signal)),
      )
  }

  async #scaleService(
    watched: Map<string, WatchedService>,
    [service, settings, known]: readonly [Service, AutoscaleSettings, WatchedService],
    signal: AbortSignal,
  ): Promise<void> {
    const { store, clock, logger } = this.#deps
    const replicas = replicasOf(service.spec)
    // Zero replicas disable autoscaling, and a rolling update changes the replicas itself.
    if (replicas === 0 || isUpdating(service)) return
    const readings = await this.#readMetrics(service, settings, known.sinceMs, signal)
    const [nowMs, view] = [clock.nowMs(), store.view()]
    const status = service.autoscale ?? NO_STATUS
    const outcome = decideReplicas({
      nowMs,
      replicas,
      settings,
      readings,
      changedAtMs: status.changedAtMs > nowMs + CLOCK_ERROR_MS ? 0 : status.changedAtMs,
      watchedSinceMs: known.sinceMs,
      wishes: known.wishes,
      isWaitingForCapacity: isWaitingForNode(view, service.id),
    })
    const wishes = [...known.wishes, { atMs: nowMs, replicas: outcome.wish }]
    watched.set(service.id, {
      ...known,
      dueAtMs: nowMs + settings.periodMs,
      wishes: wishes.filter(({ atMs }) => nowMs - atMs <= settings.downCooldownMs),
    })
    const problem = readings.find(({ wanted }) => wanted === undefined)?.text ?? ''
    const next = nextStatus(status, { problem, outcome, replicas, nowMs })
    if (next === status) return
    try {
      await store.update(tx => {
        const current = tx.get('service', service.id)
        // The service has changed since the readings. The next period tries again.
        if (current === undefined || current.spec !== service.spec || isUpdating(current)) return
        tx.update('service', { ...withReplicas(current, outcome.replicas), autoscale: next })
      }, signal)
    } catch (err) {
      signal.throwIfAborted()
      logger.debug('a service could not be scaled, trying again', { serviceId: service.id, err })
    }
  }

  async #readMetrics(
    service: Service,
    settings: AutoscaleSettings,
    sinceMs: number,
    signal: AbortSignal,
  ): Promise<readonly Reading[]> {
    const { store, clock } = this.#deps
    const replicas = replicasOf(service.spec)
    const tasks = store.view().tasksOfService(service.id)
    const { usages } = this
    const isEarly = clock.nowMs() - Math.max(sinceMs, service.autoscale?.changedAtMs ?? 0) < WARM_UP_MS
    const usageReadings = readUsages(service, tasks, {
      usages,
      settings,
      replicas,
      isEarly,
      nowMs: clock.monotonicMs(),
    })
    if (settings.query === undefined) return usageReadings
    const { url, text, perReplica } = settings.query
    return [...usageReadings, readQuery(await this.#query(url, text, signal), perReplica, replicas)]
  }

  async #query(url: string, text: string, signal: AbortSignal): Promise<number | string> {
    const { clock, queryMetric } = this.#deps
    if (queryMetric === undefined) return 'this manager cannot ask Prometheus'
    const limit = new AbortController()
    const timer = clock.after(QUERY_TIMEOUT_MS, () =>
      limit.abort(new Error(`Prometheus did not answer within ${QUERY_TIMEOUT_MS / 1_000} seconds`)),
    )
    try {
      return await queryMetric(url, text, AbortSignal.any([signal, limit.signal]))
    } catch (error) {
      signal.throwIfAborted()
      return messageOf(limit.signal.aborted ? limit.signal.reason : error)
    } finally {
      timer.cancel()
    }
  }
}

interface Step {
  readonly problem: string
  readonly outcome: { readonly replicas: number; readonly reason: string }
  readonly replicas: number
  readonly nowMs: number
}

/** Returns the same object if nothing has changed, so that nothing is written. */
function nextStatus(status: AutoscaleStatus, { problem, outcome, replicas, nowMs }: Step): AutoscaleStatus {
  if (outcome.replicas !== replicas) {
    const message = `scaled from ${replicas} to ${outcome.replicas}: ${outcome.reason}`
    return { changedAtMs: nowMs, message, problem }
  }
  return problem === status.problem ? status : { ...status, problem }
}

function isUpdating({ updateStatus }: Service): boolean {
  const state = updateStatus?.state ?? 'none'
  return state !== 'none' && state !== 'completed' && state !== 'rollback-completed'
}

function isWaitingForNode(view: StoreView, serviceId: string): boolean {
  return view
    .tasksOfService(serviceId)
    .some(task => occupiesSlot(task) && stateOf(task) === 'pending' && (task.status?.err ?? '') !== '')
}
