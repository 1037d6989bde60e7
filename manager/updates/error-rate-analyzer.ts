import { isDeepStrictEqual } from 'node:util'
import type { ResponseVerdict, Service, Task } from '../../src/api/generated/objects.ts'
import type { TaskResponses, ResponseSecond } from '../../src/api/generated/updates.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { recentSeconds, REPORTED_TASKS_MAX, RESPONSES_KEPT_S } from '../../src/api/swarm/recent-responses.ts'
import { hasFailedByItself, isTaskDesired } from '../../src/api/swarm/task-state.ts'
import { poll } from '../../src/base/async/poll.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { WorkQueue } from '../../src/base/async/work-queue.ts'
import type { FeatureParts, LeaderService } from '../feature/feature.ts'
import { isTaskDirty } from '../orchestrator/task-dirty.ts'
import { followStore } from '../store/follow-store.ts'
import type { StoreChange, StoreCommit, StoreTx, StoreView } from '../store/object-store.ts'
import { analyzeUpdate, type Suspicion, type AnalysisInput } from './analyze-update.ts'
import { IngressDelay } from './ingress-delay.ts'
import { respondersOf } from '../start-order/responders.ts'

const POLL_INTERVAL_MS = 250
/** Time for the nodes to find a new leader, and to report to it. */
const TAKE_OVER_MS = 10_000
const NO_VERDICT: ResponseVerdict = { failing: [], doubted: 0, isOldFailing: false, isAccepted: false }

/**
 * Analyzes the HTTP error rates of rolling updates, and writes the verdicts into their update status. When no update
 * needs monitoring, it sleeps until one starts, or a node reports.
 */
export class ErrorRateAnalyzer implements LeaderService {
  readonly #deps: Pick<FeatureParts, 'store' | 'clock' | 'logger'>
  readonly #group: TaskGroup
  readonly #cache = new ResponseCache()
  readonly #routeCache = new ServiceRoutes()
  readonly #wakeups = new WorkQueue<'analyze'>()
  /** The tasks that are suspected of failing, by service id and then by task id. */
  #suspicions = new Map<string, ReadonlyMap<string, Suspicion>>()
  /** By service id. */
  #delays = new Map<string, IngressDelay>()

  constructor(deps: Pick<FeatureParts, 'store' | 'clock' | 'logger'>) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
  }

  recordResponses(nodeId: string, tasks: readonly TaskResponses[]): void {
    const view = this.#deps.store.view()
    const node = view.get('node', nodeId)
    if (node === undefined || !isIngressNode(view.cluster(), node)) return
    this.#cache.put(nodeId, tasks, this.#deps.clock.monotonicMs())
    this.#wakeups.add('analyze')
  }

  start(): void {
    const { store, clock } = this.#deps
    // Queue this write before the orchestrator's first decision, which could otherwise complete an update unchecked.
    const hasUpdates = this.#monitoredServices(store.view()).length > 0
    const takenOver = hasUpdates ? this.#write(tx => this.#suspectAll(tx)) : undefined
    const onCommit = ({ view, changes }: StoreCommit): void => {
      if (hasHttpIngress(view.cluster()) && (changes === 'all' || changes.some(startsUpdate)))
        this.#wakeups.add('analyze')
    }
    this.#group.run('watch for updates', signal => followStore(this.#deps, onCommit, signal))
    this.#group.run('analyze the error rates of updates', async signal => {
      await takenOver
      if (hasUpdates) await clock.sleep(TAKE_OVER_MS, signal)
      for (;;) {
        await poll(async () => !(await this.#analyze()), { clock, intervalMs: POLL_INTERVAL_MS, signal })
        await this.#wakeups.ready(signal)
        this.#wakeups.take()
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** Analyzes all running updates once. @returns whether any update still needs monitoring */
  async #analyze(): Promise<boolean> {
    const { store, clock } = this.#deps
    const view = store.view()
    const services = this.#monitoredServices(view)
    if (services.length === 0) this.#cache.clear()
    const reported = this.#cache.read(clock.monotonicMs())
    const analyzed = services.map(service => {
      const suspicions = this.#suspicions.get(service.id) ?? new Map<string, Suspicion>()
      const proxies = respondersOf(view, service, this.#routeCache).filter(({ id }) => id !== service.id)
      const isIndirect = proxies.length > 0
      const responses = isIndirect ? attributeProxyResponses(view, service, proxies, reported, clock.nowMs()) : reported
      const tasks = splitNewAndOldTasks(view, service, responses)
      const analysis = analyzeUpdate({ service, ...tasks, responses, suspicions, isIndirect, nowMs: clock.nowMs() })
      const delay = this.#delayOf(service)
      const isHeld =
        !isIndirect && delay.holds(view, service, (...all) => this.#cache.hasReported(...all), clock.nowMs())
      const doubted = Math.max(analysis.verdict.doubted, Number(isHeld))
      return { service, delay, suspicions: analysis.suspicions, verdict: { ...analysis.verdict, doubted } }
    })
    this.#delays = new Map(analyzed.map(({ service, delay }) => [service.id, delay]))
    this.#suspicions = new Map(analyzed.map(({ service, suspicions }) => [service.id, suspicions]))
    const changed = analyzed.filter(
      ({ service, verdict }) => !isDeepStrictEqual(service.updateStatus?.responses ?? NO_VERDICT, verdict),
    )
    if (changed.length > 0)
      await this.#write(tx => {
        for (const { service, verdict } of changed) this.#storeVerdict(tx, service, verdict)
      })
    return services.length > 0
  }

  #delayOf(service: Service): IngressDelay {
    const known = this.#delays.get(service.id)
    const isOfThisUpdate = known !== undefined && known.startedAtMs === service.updateStatus?.startedAtMs
    return isOfThisUpdate ? known : new IngressDelay(service)
  }

  #monitoredServices(view: StoreView): readonly Service[] {
    return view.list('service').filter(each => respondersOf(view, each, this.#routeCache).length > 0)
  }

  /** Counts all slots of running updates as suspected (`doubted`), because a new leader has no response counts yet. */
  #suspectAll(tx: StoreTx): void {
    for (const service of this.#monitoredServices(tx)) {
      const { responses = NO_VERDICT, dirtySlotsTotal = 0 } = service.updateStatus ?? {}
      this.#storeVerdict(tx, service, { ...responses, doubted: dirtySlotsTotal })
    }
  }

  /** Stores a verdict in the service's update status, unless the analyzed update is over. */
  #storeVerdict(tx: StoreTx, analyzed: Service, responses: ResponseVerdict): void {
    const service = tx.get('service', analyzed.id)
    const status = service?.updateStatus
    if (service === undefined || status?.state !== 'updating' || status.responses?.isAccepted === true) return
    if (status.startedAtMs === analyzed.updateStatus?.startedAtMs)
      tx.update('service', { ...service, updateStatus: { ...status, responses } })
  }

  /** Writes to the store. A failure is only logged, since the next analysis repeats the write. */
  async #write(change: (tx: StoreTx) => void): Promise<void> {
    await this.#deps.store
      .update(change, this.#group.signal)
      .catch((err: unknown) => this.#deps.logger.debug('cannot store the verdict on an update', { err }))
  }
}

function startsUpdate(change: StoreChange): boolean {
  if (change.kind !== 'service') return false
  return change.object.updateStatus?.state === 'updating' && change.old?.updateStatus?.state !== 'updating'
}

/**
 * Attributes the responses of the proxies in front of an updated service to its tasks. Old tasks get the responses from
 * before the update, and each new task gets those since its start.
 */
function attributeProxyResponses(
  view: StoreView,
  service: Service,
  proxies: readonly Service[],
  reported: AnalysisInput['responses'],
  nowMs: number,
): AnalysisInput['responses'] {
  const nameOf = ({ annotations }: Task): string => annotations?.name ?? ''
  const seconds = recentSeconds(
    proxies.flatMap(({ id }) => view.tasksOfService(id)).flatMap(task => reported.get(nameOf(task)) ?? []),
  )
  const ageOf = (atMs = 0): number => (nowMs - atMs) / 1000
  const before = seconds.filter(({ ageS }) => ageS > ageOf(service.updateStatus?.startedAtMs) + 1)
  const responsesOf = (task: Task): readonly ResponseSecond[] =>
    task.specVersion === service.specVersion
      ? seconds.filter(({ ageS }) => ageS + 1 < ageOf(task.status?.appliedAtMs))
      : before
  return new Map(view.tasksOfService(service.id).map(task => [nameOf(task), responsesOf(task)]))
}

/**
 * Splits the tasks that have responses or have failed into new and old. A version that was just rolled back does not
 * count as old.
 */
function splitNewAndOldTasks(
  view: StoreView,
  service: Service,
  responses: AnalysisInput['responses'],
): Pick<AnalysisInput, 'fresh' | 'old'> {
  const tasks = view.tasksOfService(service.id)
  const startedAtMs = service.updateStatus?.startedAtMs
  const replaced = tasks.flatMap(({ restart }) =>
    restart?.byUpdate === true && restart.updateStartedAtMs === startedAtMs
      ? (view.get('task', restart.predecessorId) ?? [])
      : [],
  )
  const versions = new Set([...tasks.filter(isTaskDesired), ...replaced].map(({ specVersion }) => specVersion))
  const relevant = tasks.filter(
    task => versions.has(task.specVersion) && (responses.has(task.annotations?.name ?? '') || hasFailedByItself(task)),
  )
  const old = new Set(relevant.filter(task => isTaskDirty(service, task, view.get('node', task.nodeId))))
  // Tasks created by a drain or by scaling since the update began have the new version too.
  const isNew = (task: Task): boolean =>
    task.restart?.byUpdate === true || (task.meta?.createdAtMs ?? 0) >= (startedAtMs ?? 0)
  return { fresh: relevant.filter(task => !old.has(task) && isNew(task)), old: [...old] }
}

interface Report {
  readonly atMs: number
  readonly tasks: ReadonlyMap<string, readonly ResponseSecond[]>
}

/** The latest HTTP response counts from each ingress node, in the leader's memory. Times are monotonic. */
export class ResponseCache {
  readonly #reports = new Map<string, Report>()

  put(nodeId: string, tasks: readonly TaskResponses[], atMs: number): void {
    const bounded = tasks.slice(0, REPORTED_TASKS_MAX)
    this.#reports.set(nodeId, { atMs, tasks: new Map(bounded.map(each => [each.task, recentSeconds(each.seconds)])) })
  }

  /** Whether the node's last report names one of the tasks, or had no room for it. */
  hasReported(nodeId: string, taskNames: readonly string[]): boolean {
    const tasks = this.#reports.get(nodeId)?.tasks
    return tasks !== undefined && (tasks.size >= REPORTED_TASKS_MAX || taskNames.some(name => tasks.has(name)))
  }

  /** Returns each task's recent response counts across all nodes, by task name. */
  read(nowMs: number): ReadonlyMap<string, readonly ResponseSecond[]> {
    const all = new Map<string, ResponseSecond[]>()
    for (const [nodeId, { atMs, tasks }] of this.#reports) {
      const sinceS = Math.floor((nowMs - atMs) / 1000)
      if (sinceS >= RESPONSES_KEPT_S) this.#reports.delete(nodeId)
      for (const [task, seconds] of tasks) {
        const known = all.get(task) ?? []
        all.set(task, known)
        known.push(...seconds.map(second => ({ ...second, ageS: second.ageS + sinceS })))
      }
    }
    return new Map([...all].map(([task, seconds]) => [task, recentSeconds(seconds)]))
  }

  clear(): void {
    this.#reports.clear()
  }
}
