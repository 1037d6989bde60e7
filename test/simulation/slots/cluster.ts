/**
 * A cluster with a few services, as an immutable value. The orchestrator, the reaper, the scheduler and the user's
 * commands are the product's. The allocator and the agents are models.
 */
import { ServiceReconciler } from '../../../manager/orchestrator/service-reconciler.ts'
import { TaskReaper } from '../../../manager/orchestrator/task-reaper.ts'
import { applyTaskStatuses } from '../../../manager/dispatcher/apply-task-statuses.ts'
import { placedTask, planPlacements } from '../../../manager/scheduler/plan-placements.ts'
import { applyWrites } from '../../../manager/store/apply-writes.ts'
import type { StoreChange, StoreTx } from '../../../manager/store/object-store.ts'
import { withMeta } from '../../../manager/store/store-object.ts'
import { StoreState } from '../../../manager/store/store-state.ts'
import { StoreTransaction } from '../../../manager/store/store-transaction.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { Service, Task, TaskState, TaskStatus } from '../../../src/api/generated/objects.ts'
import { CAPABILITY } from '../../../src/api/swarm/capability.ts'
import { fetchReportOf, nextImagesOf } from '../../../src/api/swarm/next-images.ts'
import { hasStopped, isTaskDesired, occupiesNode, stateOf } from '../../../src/api/swarm/task-state.ts'
import { CRASH_MS, dependencySpecs, MIGRATION, MIGRATION_MS, specOf, WEB, type Scenario } from './scenario.ts'

const START_MS = 1_700_000_000_000
/** Rounds of the control loops after which a cluster that still changes counts as unstable. */
const ROUNDS_MAX = 30
/** A cluster that has not changed for this long is at rest: it is longer than any deadline. */
const QUIET_MS = 400_000

export interface Cluster {
  readonly scenario: Scenario
  readonly view: StoreState
  readonly nowMs: number
  /** By service: when the orchestrator has asked to decide again. */
  readonly alarmsMs: Readonly<Record<string, number>>
  readonly taskCount: number
  /** By node id: since when it is drained. */
  readonly drainedAtMs: Readonly<Record<string, number>>
}

/** Sees each decision of the orchestrator. */
export type DecisionObserver = (before: Cluster, after: Cluster, serviceId: string) => void

export class Unstable extends Error {}

export function serviceOf({ view }: Cluster, id = WEB): Service {
  const service = view.get('service', id)
  if (service === undefined) throw new Error('the service is gone')
  return service
}

export function versionOf({ spec }: Pick<Task, 'spec'>): string {
  return spec?.container?.image ?? ''
}

export function slotOf(task: Task): string {
  return task.slot === 0 ? task.nodeId : String(task.slot)
}

/** A cluster in which version `a` has run well. */
export function runningCluster(scenario: Scenario): Cluster {
  const empty = { scenario, view: StoreState.empty(), nowMs: START_MS, alarmsMs: {}, taskCount: 0, drainedAtMs: {} }
  let cluster = change(empty, tx => {
    for (let number = 1; number <= (scenario.mode === 'global' ? scenario.slots : 3); number++) {
      const id = `n${number}`
      const description = { hostname: id, capability: CAPABILITY, resources: { nanoCpus: 1e9, memoryBytes: 2 ** 30 } }
      tx.create('node', make('Node', { id, description, status: { state: 'ready' }, spec: { availability: 'active' } }))
    }
    const rollout = { state: 'running', startedAtMs: START_MS } as const
    for (const spec of [specOf(scenario, 'a', scenario.slots), ...dependencySpecs(scenario, 'a')])
      tx.create('service', make('Service', { id: spec.annotations?.name, spec, rollout, lastGood: {} }))
  })
  for (let next = proceed(cluster); next !== undefined; next = proceed(next)) cluster = next
  return cluster
}

/** Makes a change, and lets the control loops react until they have nothing left to do at this instant. */
export function change(start: Cluster, write: (tx: StoreTx) => void, observe?: DecisionObserver): Cluster {
  let cluster = start
  const asked = new Set(Object.keys(start.alarmsMs).filter(id => (start.alarmsMs[id] ?? 0) <= start.nowMs))
  let taskCount = cluster.taskCount
  const orchestrator = new ServiceReconciler({ createId: () => `t${String(++taskCount).padStart(4, '0')}` })
  const reaper = new TaskReaper()
  const apply = (step: (tx: StoreTx) => void): void => {
    const { view, changes } = commit(cluster, step)
    if (changes.length === 0) return
    cluster = { ...cluster, view, taskCount }
    for (const each of changes) for (const id of orchestrator.keysOf(each, view)) asked.add(id)
  }
  const decide = (id: string): void => {
    const before = cluster
    const { writes, wakeAtMs = Infinity } = orchestrator.decide(cluster.view, id, cluster.nowMs)
    cluster = { ...cluster, alarmsMs: { ...cluster.alarmsMs, [id]: wakeAtMs } }
    if (wakeAtMs > cluster.nowMs) asked.delete(id)
    if (writes.length > 0) apply(tx => applyWrites(tx, writes))
    observe?.(before, cluster, id)
  }
  apply(write)
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const before = cluster
    // A dependent decides first, before the update of its dependency has a status.
    for (const id of [...asked].sort().reverse()) decide(id)
    const reaped = cluster.view
      .list('service')
      .flatMap(({ id }) => reaper.decide(cluster.view, id, cluster.nowMs).writes)
    if (reaped.length > 0) apply(tx => applyWrites(tx, reaped))
    if (hasTaskIn(cluster, 'new')) apply(tx => allocate(tx, cluster))
    if (hasTaskIn(cluster, 'pending')) apply(tx => schedule(tx, cluster))
    if (asked.size === 0 && cluster.view === before.view) return cluster
  }
  throw new Unstable(`the control loops still write after ${ROUNDS_MAX} rounds`)
}

/**
 * What happens next if nobody interferes: each agent takes one step with each task, or else time passes until the next
 * alarm or end of a task that changes something. Undefined if nothing ever will.
 */
export function proceed(cluster: Cluster, observe?: DecisionObserver): Cluster | undefined {
  const tasks = cluster.view.list('task').filter(task => hasAgent(cluster, task))
  const reports = tasks.flatMap(task => [nextStatus(cluster, task) ?? []].flat().map(status => ({ task, status })))
  if (reports.length > 0)
    return change(cluster, tx => reports.forEach(({ task, status }) => report(tx, cluster, task, status)), observe)
  const endMs = Math.min(...tasks.map(endsAtMs))
  for (let later = cluster; ;) {
    const nowMs = Math.min(...Object.values(later.alarmsMs), endMs)
    if (nowMs > cluster.nowMs + QUIET_MS) return undefined
    later = change({ ...later, nowMs }, () => undefined, observe)
    if (later.view !== cluster.view || nowMs === endMs) return later
  }
}

export function hasAgent({ view }: Cluster, task: Task): boolean {
  return occupiesNode(task) && view.get('node', task.nodeId)?.status?.state === 'ready'
}

export function report(tx: StoreTx, { nowMs }: Cluster, task: Task, news: Partial<TaskStatus>): void {
  const status = make('TaskStatus', { ...task.status, ...news })
  applyTaskStatuses(tx, task.nodeId, [{ taskId: task.id, status }], { managerId: 'm', nowMs })
}

function nextStatus(cluster: Cluster, task: Task): Partial<TaskStatus> | undefined {
  const [state, version, service] = [stateOf(task), versionOf(task), serviceOf(cluster, task.serviceId)]
  if (!isTaskDesired(task)) return { state: 'shutdown' }
  if (state === 'assigned') return version === 'missing' ? { state: 'rejected', err: 'no image' } : { state: 'ready' }
  if (state === 'ready' && task.desiredState === 'running')
    return { state: version === 'stuck' && task.serviceId !== MIGRATION ? 'starting' : 'running' }
  if (endsAtMs(task) <= cluster.nowMs)
    return version === 'crashes' ? { state: 'failed', err: 'crashed' } : { state: 'complete' }
  const { specVersion, spec, updateStatus } = service
  const pulls = nextImagesOf(service, task, cluster.view.get('node', task.nodeId)).length > 0
  if (!pulls || fetchReportOf(service, task) !== undefined) return undefined
  const hasImages = versionOf({ spec: spec?.task }) !== 'missing'
  return { fetched: { specVersion, hasImages, resumedAtMs: updateStatus?.failuresAcceptedAtMs } }
}

function endsAtMs(task: Task): number {
  const runMs = versionOf(task) === 'crashes' ? CRASH_MS : task.serviceId === MIGRATION ? MIGRATION_MS : Infinity
  return stateOf(task) === 'running' ? (task.status?.appliedAtMs ?? 0) + runMs : Infinity
}

function hasTaskIn({ view }: Cluster, state: TaskState): boolean {
  return view.list('task').some(task => stateOf(task) === state)
}

/** A scarce subnet has one address for each slot that the service began with. */
function allocate(tx: StoreTx, { scenario, nowMs }: Cluster): void {
  const tasks = tx.list('task').filter(task => !hasStopped(task))
  const waiting = tasks.filter(task => stateOf(task) === 'new')
  let free = scenario.scarce === 'addresses' ? scenario.slots - (tasks.length - waiting.length) : Infinity
  for (const task of waiting) {
    const news = free-- > 0 ? ({ state: 'pending', err: '' } as const) : { err: 'no free address' }
    if (news.state === undefined && task.status?.err === news.err) continue
    tx.update('task', { ...task, status: make('TaskStatus', { ...task.status, ...news, appliedAtMs: nowMs }) })
  }
}

function schedule(tx: StoreTx, { view, nowMs }: Cluster): void {
  for (const placement of planPlacements(view, nowMs).placements) {
    const task = placedTask(tx.get('task', placement.taskId), placement, nowMs)
    if (task !== undefined) tx.update('task', task)
  }
}

function commit(
  { view: before, nowMs }: Cluster,
  write: (tx: StoreTx) => void,
): { readonly view: StoreState; readonly changes: readonly StoreChange[] } {
  const context = { hooks: [], pendingVersion: -1, committedVersion: Number, resultOf: () => undefined }
  const tx = new StoreTransaction(before, context)
  write(tx)
  let view = before
  const version = before.version + 1
  const changes = [...tx.writes.values()].map(({ action, kind, object: written }) => {
    const old = before.get(kind, written.id)
    const object = withMeta(written, { version, createdAtMs: old?.meta?.createdAtMs ?? nowMs, updatedAtMs: nowMs })
    view = action === 'remove' ? view.drop(kind, object.id) : view.put(kind, object)
    return { action, kind, object, old } as StoreChange
  })
  return { view: changes.length === 0 ? before : view.at(version), changes }
}
