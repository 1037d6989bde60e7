import { taskHistoryLimitOf } from '../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import {
  hasStopped,
  isAtLeast,
  isJobMode,
  isTaskDesired,
  isTerminal,
  occupiesSlot,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { WRITES_PER_DECISION_MAX } from './service-plan.ts'
import { groupSlots, youngest } from './slots.ts'

/** Key of the tasks without a service: containers attached to a network. */
const NO_SERVICE = ''
/** Time that an attachment without an address is kept for its caller, which removes it unless the leader changes. */
const REFUSED_KEPT_MS = 60_000

/**
 * Deletes tasks: stopped ones to be removed, and those beyond a slot's history limit. Key: a service id, or "" for
 * tasks without a service.
 */
export class TaskReaper implements Reconciler {
  readonly name = 'task-reaper'

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const tasks = key === NO_SERVICE ? view.tasksWithoutService() : view.tasksOfService(key)
    const service = view.get('service', key)
    const expiring = tasks.filter(
      task =>
        task.spec?.attachment !== undefined &&
        (isTerminal(stateOf(task)) || stateOf(task) === 'new') &&
        !isRemovable(task),
    )
    const doomed = [
      ...tasks.filter(isRemovable),
      ...expiring.filter(task => nowMs >= keptUntilMs(task)),
      ...(service === undefined ? [] : beyondHistory(view, service, tasks)),
    ]
    const writes = doomed
      .slice(0, WRITES_PER_DECISION_MAX)
      .map(task => ({ action: 'remove', kind: 'task', id: task.id }) as const)
    if (doomed.length > writes.length) return { writes, wakeAtMs: nowMs }
    const keptMs = expiring.map(keptUntilMs).filter(untilMs => untilMs > nowMs)
    return keptMs.length > 0 ? { writes, wakeAtMs: Math.min(...keptMs) } : { writes }
  }

  *keys(view: StoreView): Iterable<string> {
    yield NO_SERVICE
    yield* new Set([...view.list('service').map(service => service.id), ...view.servicesWithTasks()])
  }

  *keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    if (change.kind === 'task' && change.action !== 'remove' && concernsReaper(change.object, change.old))
      yield change.object.serviceId
    if (change.kind === 'service' && change.action !== 'remove') yield change.object.id
    if (change.kind === 'cluster' && taskHistoryLimitOf(change.old) !== taskHistoryLimitOf(change.object))
      yield* this.keys(view)
  }
}

/** Whether the slot has a new task, or one of its tasks ended or is to be removed. */
function concernsReaper(task: Task, old: Task | undefined): boolean {
  // A task without a predecessor joins a slot with history only on global services, when a node returns.
  if (old === undefined)
    return task.restart !== undefined || task.slot === 0 || task.desiredState === 'remove' || isTerminal(stateOf(task))
  return (
    isTerminal(stateOf(old)) !== isTerminal(stateOf(task)) ||
    (old.desiredState !== task.desiredState && !isTaskDesired(task))
  )
}

/** Whether the task is to be removed and does not run. A task without a service is also removed when it is orphaned. */
function isRemovable(task: Task): boolean {
  if (task.serviceId === '' && isAtLeast(stateOf(task), 'orphaned')) return true
  return task.desiredState === 'remove' && hasStopped(task)
}

/** An attachment is deleted at once when its container ends. */
function keptUntilMs(task: Task): number {
  return task.networks.length > 0 ? 0 : (task.status?.appliedAtMs ?? 0) + REFUSED_KEPT_MS
}

function beyondHistory(view: StoreView, service: Service, tasks: readonly Task[]): Task[] {
  const mode = serviceMode(service)
  const limit = historyLimit(view, service)
  if (isJobMode(mode) || limit < 0) return []
  return groupSlots(tasks, mode === 'global' ? 'node' : 'number').flatMap(slot => {
    // The youngest task stays in a slot without a desired one: it may be what keeps the slot from being filled again.
    const isKept = (task: Task): boolean => task === youngest(slot) && (slot.live.length === 0 || !isBlank(task))
    const stopped = slot.tasks.filter(
      task => !isKept(task) && !occupiesSlot(task) && hasStopped(task) && !isWatched(service, task),
    )
    const excess = slot.tasks.length - limit
    return stopped.filter((task, at) => at < excess || isBlank(task))
  })
}

/** Whether the task was replaced before anything happened to it, so that it would only clutter `service ps`. */
function isBlank(task: Task): boolean {
  return !isAtLeast(stateOf(task), 'assigned') && !task.status?.err && task.waitsFor === undefined
}

/** With a limit on restarts, the history has to include the first task and all its replacements. */
function historyLimit(view: StoreView, service: Service): number {
  const attemptsMax = service.spec?.task?.restart?.attemptsMax ?? 0
  return attemptsMax > 0 ? attemptsMax + 1 : taskHistoryLimitOf(view.cluster())
}

/** Tasks of a running update are kept, because its failures are counted from them. */
function isWatched(service: Service, task: Task): boolean {
  const { updateStatus } = service
  const isRolling = updateStatus?.state === 'updating' || updateStatus?.state === 'rollback-started'
  return isRolling && task.restart?.byUpdate === true && task.restart.updateStartedAtMs === updateStatus.startedAtMs
}
