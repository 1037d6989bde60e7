import { replicasOf } from '../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { rebalanceMsOf } from '../../src/api/swarm/labels/rebalance.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { isTaskServing, isTerminal, occupiesSlot, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { serviceGroups } from '../store/groups/service-groups.ts'
import { chooseMove, type Move } from './choose-move.ts'
import type { Surroundings } from './filter.ts'
import { loadsOf } from './loads.ts'
import type { NodeLoad } from './node-load.ts'
import { changesPlacement } from './plan-placements.ts'
import { surroundingsOf } from './filter-input.ts'

/** The only key, because one task moves at a time in the whole cluster. */
const CLUSTER = 'cluster'
/** Time after the last change of any of its tasks before a service's next task moves. */
const REST_MS = 5_000
/**
 * After one of a service's tasks has ended by itself, its tasks are ignored for this long in balancing other services.
 */
const STEADY_MS = 600_000

/**
 * Spreads running tasks again after nodes have joined, for services that ask for it (D-873). It only stores the target
 * node and the reason (Task.move); the orchestrator moves the task.
 */
export class Rebalancer implements Reconciler {
  readonly name = 'rebalancer'

  decide(view: StoreView, _key: string, nowMs: number): Decision {
    const services = view.list('service').filter(service => rebalanceMsOf(service, view.cluster()) !== undefined)
    if (services.some(({ id }) => view.tasksOfService(id).some(isMoving))) return { writes: [] }
    const run = new RebalancePass(view, nowMs)
    for (const service of services) {
      const move = run.moveOf(service)
      if (move === undefined) continue
      const { task, nodeId, reason } = move
      return { writes: [{ action: 'update', kind: 'task', object: { ...task, move: { nodeId, reason } } }] }
    }
    return run.wakeAtMs === Infinity ? { writes: [] } : { writes: [], wakeAtMs: run.wakeAtMs }
  }

  *keys(): Iterable<string> {
    yield CLUSTER
  }

  *keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    if (isConcerned(change, view)) yield CLUSTER
  }
}

/** Whether the change matters: nodes, specs, and tasks of rebalanced services that start running or end. */
function isConcerned(change: StoreChange, view: StoreView): boolean {
  if (change.kind === 'node') return change.action === 'remove' || changesPlacement(change.object, change.old)
  if (change.kind === 'cluster') return true
  if (change.kind === 'service') return rebalanceMsOf(change.object, view.cluster()) !== undefined
  if (change.kind !== 'task' || change.old === undefined) return false
  const { object: task, old } = change
  const isChanged =
    (stateOf(task) !== stateOf(old) && (stateOf(task) === 'running' || isTerminal(stateOf(task)))) ||
    isMoving(old) !== isMoving(task)
  const service = isChanged ? view.get('service', task.serviceId) : undefined
  return service !== undefined && rebalanceMsOf(service, view.cluster()) !== undefined
}

function isMoving(task: Task): boolean {
  return task.move !== undefined && occupiesSlot(task) && !isTerminal(stateOf(task))
}

interface ClusterSnapshot {
  readonly loads: ReadonlyMap<string, NodeLoad>
  readonly surroundings: Surroundings
  /** The services whose tasks come and go, and '' for the tasks without a service. */
  readonly transientIds: ReadonlySet<string>
}

/** One check of all services, with cached data that several of them need. */
class RebalancePass {
  readonly #view: StoreView
  readonly #nowMs: number
  #snapshot: ClusterSnapshot | undefined
  wakeAtMs = Infinity

  constructor(view: StoreView, nowMs: number) {
    this.#view = view
    this.#nowMs = nowMs
  }

  moveOf(service: Service): Move | undefined {
    const coolDownMs = rebalanceMsOf(service, this.#view.cluster())
    const tasks = this.#view.tasksOfService(service.id)
    const live = tasks.filter(occupiesSlot)
    if (coolDownMs === undefined || !isSettled(service, live)) return undefined
    const restMs = Math.max(...live.map(changedAtMs)) + REST_MS
    // Cool down after a failed move, whose new task ended before it replaced the old one.
    const failedMs = Math.max(0, ...tasks.filter(hasFailedToMove).map(task => task.meta?.updatedAtMs ?? 0)) + coolDownMs
    if (this.#waitsUntil(Math.max(restMs, failedMs))) return undefined
    const { loads, surroundings, transientIds: transientServiceIds } = (this.#snapshot ??= this.#takeSnapshot())
    if (surroundings.services.isAffinityTarget(service) || serviceGroups(this.#view).has(service.id)) return undefined
    return chooseMove(live, loads.values(), surroundings, {
      isOpen: ({ node }) => node.status?.state === 'ready' && !this.#waitsUntil((node.readySinceMs ?? 0) + coolDownMs),
      counts: id => id === service.id || !transientServiceIds.has(id),
    })
  }

  #takeSnapshot(): ClusterSnapshot {
    const loads = loadsOf(this.#view, this.#view.list('task'), this.#nowMs)
    const transient = this.#view.list('service').flatMap(service => (this.#isSteady(service) ? [] : service.id))
    return { loads, surroundings: surroundingsOf(this.#view, loads), transientIds: new Set([...transient, '']) }
  }

  /** False for jobs and crash loops. Their tasks come and go, so balancing around them would never converge. */
  #isSteady(service: Service): boolean {
    const hasJustEnded = (task: Task): boolean =>
      ['failed', 'rejected', 'complete'].includes(stateOf(task)) && this.#nowMs - changedAtMs(task) < STEADY_MS
    return !hasRuns(service) && !this.#view.tasksOfService(service.id).some(hasJustEnded)
  }

  /** Schedules another check at `atMs` if that is in the future. @returns whether it is in the future */
  #waitsUntil(atMs: number): boolean {
    if (atMs <= this.#nowMs) return false
    this.wakeAtMs = Math.min(this.wakeAtMs, atMs)
    return true
  }
}

/**
 * Whether all replicas are healthy, each alone in its slot and without a sticky volume, and no update is running or
 * paused.
 */
function isSettled(service: Service, live: readonly Task[]): boolean {
  const update = service.updateStatus?.state ?? 'none'
  return (
    serviceMode(service) === 'replicated' &&
    ['none', 'completed', 'rollback-completed'].includes(update) &&
    live.length > 0 &&
    live.length === replicasOf(service.spec) &&
    live.every(task => isTaskServing(task) && task.desiredState === 'running' && task.volumes === undefined) &&
    new Set(live.map(({ slot }) => slot)).size === live.length
  )
}

function hasFailedToMove(task: Task): boolean {
  return task.restart?.moveReason !== undefined && !occupiesSlot(task) && task.restart.runningAtMs === 0
}

function changedAtMs(task: Task): number {
  return Math.max(task.status?.appliedAtMs ?? 0, 0)
}
