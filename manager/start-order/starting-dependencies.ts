/**
 * Finds out whether a service's dependencies are still starting. Many programs exit or wait until their database
 * answers, which says nothing about their version.
 */
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { isTaskDesired, isTaskLive, isTaskServing, isUnplaced } from '../../src/api/swarm/task-state.ts'
import { groupBy } from '../../src/base/group-by.ts'
import type { StoreView } from '../store/object-store.ts'
import { isInCrashLoop, isStalled, servingSinceMs } from '../store/verdict.ts'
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
