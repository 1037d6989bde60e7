import { jobSizeOf, replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import type { DependencyCondition } from '../../src/api/swarm/labels/depends-on.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import {
  isAtLeast,
  isJobMode,
  isStarted,
  isTaskDesired,
  isTaskLive,
  isTaskServing,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { findDependencies } from './dependencies.ts'

/** Time for a returning node to report the states of its tasks: the stored ones may be from before an outage. */
const STATUS_REFRESH_MS = 2_000

export interface DependencyContext {
  readonly view: StoreView
  readonly nowMs: number
  /** Whether a task has the service's present version. */
  readonly isCurrent: (service: Service, task: Task) => boolean
  /** Schedules another check, as when a node has just returned and its tasks' stored states may be stale. */
  readonly lookAgainAt: (atMs: number) => void
}

/** @param tasks those that may have started or be healthy; by default, all of the service */
export function isMet(
  condition: DependencyCondition,
  service: Service,
  context: DependencyContext,
  tasks = context.view.tasksOfService(service.id),
): boolean {
  // Compose does not wait for a service with zero replicas. A rollback leaves run-to-completion services that way.
  if (isComposeService(service.spec?.annotations) && service.spec?.replicated?.replicas === 0) return true
  if (condition === 'completed') return hasCompleted(service, context)
  const mayComplete = isMeantToEnd(service)
  return tasks.some(task => {
    if (mayComplete && stateOf(task) === 'complete') return isOfCurrentRun(service, task)
    if (!isTaskDesired(task) || !isTaskLive(task)) return false
    const hasRequiredState = condition === 'healthy' ? isTaskServing(task) : isAtLeast(stateOf(task), 'starting')
    return hasRequiredState && hasFreshStatus(task, context)
  })
}

/** Whether all tasks have ended, at least one of them failed, and none will be restarted. */
export function hasGivenUp(service: Service, view: StoreView): boolean {
  const tasks = view.tasksOfService(service.id).filter(task => isOfCurrentRun(service, task))
  return (
    tasks.length > 0 &&
    tasks.every(task => !isTaskLive(task)) &&
    tasks.some(task => ['failed', 'rejected'].includes(stateOf(task)))
  )
}

/** Whether tasks stay ended once they complete: false for a service that always restarts them. */
export function isMeantToEnd(service: Service): boolean {
  return isJobMode(serviceMode(service)) || restartPolicyOf(service.spec?.task?.restart).condition !== 'any'
}

/** Time at which the last task of a job's run completed; 0 while the run goes on. */
export function whenCompleted(service: Service, view: Pick<StoreView, 'tasksOfService'>): number {
  const isDone = hasCompleted(service, { view, isCurrent: () => true })
  const tasks = isDone ? view.tasksOfService(service.id).filter(task => isOfCurrentRun(service, task)) : []
  return Math.max(0, ...tasks.map(task => task.status?.appliedAtMs ?? 0))
}

function hasCompleted(
  service: Service,
  { view, isCurrent }: Pick<DependencyContext, 'isCurrent'> & { readonly view: Pick<StoreView, 'tasksOfService'> },
): boolean {
  if (!isMeantToEnd(service)) return false
  const mode = serviceMode(service)
  const tasks = view.tasksOfService(service.id).filter(task => isOfCurrentRun(service, task))
  const done = tasks.filter(task => stateOf(task) === 'complete' && (isJobMode(mode) || isCurrent(service, task)))
  const placeOf = ({ slot, nodeId }: Task): string => (mode.startsWith('global') ? nodeId : String(slot))
  const places = new Set(done.map(placeOf))
  switch (mode) {
    case 'replicated-job':
      return places.size >= jobSizeOf(service.spec?.replicatedJob).totalCompletions
    case 'replicated':
      return places.size >= Math.max(1, replicasOf(service.spec))
    case 'global-job':
    case 'global':
      return places.size > 0 && tasks.every(task => !isTaskDesired(task) || places.has(placeOf(task)))
  }
}

/** Whether the task is part of the job's present run: each update starts another one. */
export function isOfCurrentRun(service: Service, task: Task): boolean {
  return !isJobMode(serviceMode(service)) || task.jobIteration === (service.jobStatus?.iteration ?? 0)
}

function hasFreshStatus(task: Task, { view, nowMs, lookAgainAt }: DependencyContext): boolean {
  const node = view.get('node', task.nodeId)
  if (node?.status?.state !== 'ready') return false
  const sinceMs = (node.readySinceMs ?? 0) + STATUS_REFRESH_MS
  if (sinceMs <= nowMs) return true
  lookAgainAt(sinceMs)
  return false
}

/** Whether another service waits for this one to complete. Such a job is typically a migration. */
export function isMigration(view: StoreView, service: Service): boolean {
  const awaits = (other: Service): boolean =>
    findDependencies(view, other).some(
      ({ condition, target }) => condition === 'completed' && target?.id === service.id,
    )
  return isMeantToEnd(service) && view.list('service').some(awaits)
}

/** The running tasks of the migrations that a stop of the service would cut short: its own, and its dependents'. */
export function migrationsUsing(view: StoreView, serviceId: string): readonly Task[] {
  const uses = (job: Service): boolean =>
    job.id === serviceId || findDependencies(view, job).some(({ target }) => target?.id === serviceId)
  return view
    .list('service')
    .filter(job => isMeantToEnd(job) && uses(job) && isMigration(view, job))
    .flatMap(({ id }) => view.tasksOfService(id).filter(isStarted))
}
