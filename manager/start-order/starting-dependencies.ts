/**
 * Finds out whether a service's dependencies are still starting, or are not going to. Many programs exit or wait until
 * their database answers, which says nothing about their version.
 */
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { COMPOSE_SERVICE_LABEL, isComposeService, stackOf } from '../../src/api/swarm/stack.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { isTaskDesired, isTaskLive, isTaskServing, isUnplaced } from '../../src/api/swarm/task-state.ts'
import { groupBy } from '../../src/base/group-by.ts'
import type { StoreView } from '../store/object-store.ts'
import { rolloutOf } from '../store/rollout.ts'
import { stackObjects } from '../store/stack-objects.ts'
import { isCrash, isInCrashLoop, isStalled, servingSinceMs } from '../store/verdict.ts'
import { findDependencies, findDependencyPath, type FoundDependency } from './dependencies.ts'

/** How long an idle task has to notice that its dependency is there. */
const NOTICE_MS = 60_000

/** Whether a dependency was starting at some time in the life of a task that has exited. */
export function hasLackedDependency(view: StoreView, service: Service, task: Task, nowMs: number): boolean {
  const dueMs = Math.max(task.meta?.createdAtMs ?? 0, task.restart?.notBeforeMs ?? 0)
  return servers(view, service).some(({ target, condition }) => {
    // With `healthy`, the task was held until its dependency served.
    const startMs = servingSinceMs(task) ?? (condition === 'healthy' ? nowMs : dueMs)
    return startingUntilMs(view, target, nowMs) > startMs
  })
}

/** Whether a task that is idle and not healthy may be waiting for a dependency. */
export function mayAwaitDependency(view: StoreView, service: Service, nowMs: number): boolean {
  return servers(view, service).some(({ target }) => startingUntilMs(view, target, nowMs) > nowMs - NOTICE_MS)
}

/**
 * The last crash of a dependency that has to be healthy and is in a crash loop, if that was after a time. Waiting would
 * only delay the failure. A dependency that is being deployed has its own outcome.
 */
export function crashOfDependency(view: StoreView, service: Service, sinceMs: number, nowMs: number): Task | undefined {
  if (!isComposeService(service.spec?.annotations)) return undefined
  const required = servers(view, service).filter(({ condition, isOptional }) => condition === 'healthy' && !isOptional)
  const crashes = required.flatMap(({ target }) => {
    const all = view.tasksOfService(target.id)
    const slots = [
      ...groupBy(
        all.filter(task => task.desiredState !== 'remove'),
        taskSlotText,
      ).values(),
    ]
    if (rolloutOf(target).state === 'running' || all.some(task => isTaskDesired(task) && isTaskServing(task))) return []
    return slots.every(tasks => isInCrashLoop(target, tasks, nowMs))
      ? slots.flat().filter(task => isCrash(target, task))
      : []
  })
  return crashes.findLast(({ status }) => (status?.appliedAtMs ?? 0) >= sinceMs)
}

/** The name of a service of the stack that is starting, and that this one does not depend on. */
export function startingNeighbour(view: StoreView, service: Service, nowMs: number): string | undefined {
  const stack = stackOf(service.spec?.annotations)
  if (stack === undefined || !isComposeService(service.spec?.annotations)) return undefined
  const isUnrelated = (other: Service): boolean =>
    other.id !== service.id && !findDependencyPath(view, service, other) && !findDependencyPath(view, other, service)
  const neighbour = stackObjects(view, stack).services.find(
    other => !hasRuns(other) && isUnrelated(other) && startingUntilMs(view, other, nowMs) === Infinity,
  )
  return neighbour?.spec?.annotations?.labels[COMPOSE_SERVICE_LABEL]
}

/** Without jobs, and without services that depend on this one in turn: those would excuse each other for ever. */
function servers(view: StoreView, service: Service): readonly (FoundDependency & { readonly target: Service })[] {
  return findDependencies(view, service).flatMap(({ target, ...dependency }) =>
    target === undefined || dependency.condition === 'completed' || findDependencyPath(view, target, service)
      ? []
      : { ...dependency, target },
  )
}

/** When the service became ready; Infinity while it is on its way, and -Infinity if it is not going to be. */
function startingUntilMs(view: StoreView, service: Service, nowMs: number): number {
  const all = view.tasksOfService(service.id)
  const isLive = (task: Task): boolean => isTaskDesired(task) && isTaskLive(task)
  const ready = all.filter(task => isLive(task) && isTaskServing(task) && task.status?.isOpening !== true)
  if (ready.length > 0) return ready.reduce((ms, { status }) => Math.min(ms, status?.appliedAtMs ?? 0), Infinity)
  const isOnItsWay = (tasks: readonly Task[]): boolean =>
    tasks.some(task => isLive(task) && !isStalled(task) && !isUnplaced(task)) && !isInCrashLoop(service, tasks, nowMs)
  return [...groupBy(all, taskSlotText).values()].some(isOnItsWay) ? Infinity : -Infinity
}
