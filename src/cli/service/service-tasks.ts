/** What the tasks of a service show, as the API lists them. */
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { groupBy } from '../../base/group-by.ts'

/** The last task of each slot or vacant node, if it has failed or was stopped, and its restart policy has given up. */
export function abandonedTasks(service: Service, tasks: readonly Task[]): readonly Task[] {
  const { Mode, Labels, TaskTemplate } = service.Spec ?? {}
  const { Condition, MaxAttempts = 0 } = TaskTemplate?.RestartPolicy ?? {}
  const hasRuns = (Mode?.ReplicatedJob ?? Mode?.GlobalJob) != null || Labels?.['swarm.cronjob.enable'] !== undefined
  if (hasRuns || (Condition !== 'none' && MaxAttempts === 0)) return []
  const isStoppedReplica = (task: Task): boolean =>
    Mode?.Replicated != null && Condition === 'none' && stateOf(task) === 'shutdown'
  return [...groupBy(tasks, ({ Slot, NodeID }) => Slot || NodeID).values()]
    .flatMap(ofSlot => (ofSlot.some(isLive) ? [] : (lastUpdatedTask(ofSlot) ?? [])))
    .filter(task => task.DesiredState === 'shutdown' && (hasFailed(service, task) || isStoppedReplica(task)))
    .filter(({ NodeID = '' }) => Mode?.Global == null || service.ServiceStatus?.VacantNodes?.includes(NodeID))
}

/**
 * The last task of a service, if it has crashed or was stopped, as by a drain, and is not replaced.
 * @param tasks the tasks of the services' current specs
 */
export function unreplacedTask(service: Service, tasks: readonly Task[]): Task | undefined {
  const serviceTasks = tasks.filter(
    ({ ServiceID, DesiredState }) => ServiceID === service.ID && DesiredState !== 'remove',
  )
  const createdMs = ({ CreatedAt = '' }: Task): number => Date.parse(CreatedAt)
  const last = serviceTasks.toSorted((a, b) => createdMs(a) - createdMs(b)).at(-1)
  if (
    last === undefined ||
    serviceTasks.some(isLive) ||
    hasCompletedAsIntended(service, last) ||
    last.DesiredState === 'ready'
  )
    return undefined
  const { State, StartedAt } = service.UpdateStatus ?? {}
  // When an update returns to an earlier spec, that spec's old task is listed too, and is about to be replaced.
  return State === 'updating' && createdMs(last) < Date.parse(StartedAt ?? '') ? undefined : last
}

/** A job that is run again still has the tasks of its previous run. */
export function isOfThisRun(service: Service, task: Task): boolean {
  const run = service.JobStatus?.JobIteration?.Index
  return run === undefined || (task.JobIteration?.Index ?? 0) === run
}

export function hasCompletedAsIntended(service: Service, task: Task): boolean {
  return stateOf(task) === 'complete' && isMeantToEnd(service)
}

export function isJob({ Spec }: Service): boolean {
  return (Spec?.Mode?.ReplicatedJob ?? Spec?.Mode?.GlobalJob) != null
}

export function isMeantToEnd(service: Service): boolean {
  const condition = service.Spec?.TaskTemplate?.RestartPolicy?.Condition
  return isJob(service) || condition === 'none' || condition === 'on-failure'
}

export function isLive(task: Task): boolean {
  return ['running', 'ready', 'complete'].includes(task.DesiredState ?? '') && !hasEnded(task)
}

export function hasEnded(task: Task): boolean {
  return ['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned'].includes(stateOf(task))
}

/** Tasks of a long-running service fail whenever they exit, even with status 0. */
export function hasFailed(service: Service, task: Task): boolean {
  const state = stateOf(task)
  return state === 'failed' || state === 'rejected' || (state === 'complete' && !isMeantToEnd(service))
}

export function lastUpdatedTask(tasks: readonly Task[]): Task | undefined {
  return tasks.toSorted((a, b) => timeOf(a).localeCompare(timeOf(b))).at(-1)
}

export function stateOf(task: Task): string {
  return task.Status?.State ?? 'new'
}

export function timeOf(task: Task): string {
  return task.Status?.Timestamp ?? ''
}
