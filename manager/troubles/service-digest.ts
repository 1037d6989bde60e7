import { replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../src/api/swarm/objects.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { isAtLeast, isAtMost, isTaskDesired, isTaskLive, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { endedMs, hasFailed } from './crash-records.ts'

/** What finders need of a service's tasks. It does not depend on the time, so it is kept until one of them changes. */
export interface ServiceDigest {
  readonly service: Service
  readonly running: number
  /** Tasks that are to run, and have no node or name an obstacle; in order of dueMs(). */
  readonly waiting: readonly Task[]
  /** The last tasks of the slots that have failed and get no other. */
  readonly abandoned: readonly Task[]
  /** The slots that have had a failure or an exit, and have a task that is to run. */
  readonly retried: ReadonlySet<string>
  /** Whether a task is to run and has not ended. */
  readonly isActive: boolean
}

/** @param crashed slots whose ended tasks the store may have deleted */
export function digestService(service: Service, tasks: readonly Task[], crashed: Iterable<string>): ServiceDigest {
  const waiting: Task[] = []
  const failed = new Map<string, Task>()
  let [running, isActive] = [0, false]
  for (const task of tasks) {
    if (isTaskDesired(task) && isTaskLive(task)) {
      isActive = true
      if (stateOf(task) === 'running') running++
      else if (isAtMost(stateOf(task), 'pending') || task.status?.err) waiting.push(task)
    } else if (hasFailed(task) && task.desiredState !== 'remove' && isOfPresentRun(service, task)) {
      const other = failed.get(taskSlotText(task))
      if (other === undefined || endedMs(other) < endedMs(task)) failed.set(taskSlotText(task), task)
    }
  }
  const slots = new Set([...crashed, ...failed.keys()])
  const retried = new Set<string>()
  for (const task of slots.size === 0 ? [] : tasks) {
    const slot = taskSlotText(task)
    if (!slots.has(slot)) continue
    if (isTaskDesired(task) && stateOf(task) !== 'complete') retried.add(slot)
    if (isTaskDesired(task) || isSuccessor(task, failed.get(slot))) failed.delete(slot)
  }
  const abandoned = lacksTasks(service, tasks, failed.size) ? [...failed.values()].filter(mayBeLast) : []
  waiting.sort((a, b) => dueMs(a) - dueMs(b))
  return { service, running, waiting, abandoned, retried, isActive }
}

/** Since when the task waits. On its node, that is since it has named an obstacle. */
export function dueMs({ meta, restart, status }: Task): number {
  const hasNode = status !== undefined && isAtLeast(status.state, 'assigned')
  return Math.max(meta?.createdAtMs ?? 0, restart?.notBeforeMs ?? 0, hasNode ? status.appliedAtMs : 0)
}

/** Whether the run before the present one has succeeded. Jobs keep no tasks of earlier runs. */
export function hasSucceededBefore({ spec }: Service, tasks: readonly Task[]): boolean {
  const before = tasks.filter(task => task.spec?.forceUpdate === (spec?.task?.forceUpdate ?? 0) - 1)
  return before.some(task => stateOf(task) === 'complete') && !before.some(hasFailed)
}

export function isOfPresentRun({ jobStatus, spec }: Service, task: Task): boolean {
  if (task.jobIteration !== undefined) return task.jobIteration === (jobStatus?.iteration ?? 0)
  return task.spec?.forceUpdate === spec?.task?.forceUpdate
}

function isSuccessor(task: Task, failed: Task | undefined): boolean {
  return failed !== undefined && (task.meta?.createdAtMs ?? 0) > (failed.meta?.createdAtMs ?? 0)
}

/** A slot may also be empty because the service was scaled down. */
function lacksTasks(service: Service, tasks: readonly Task[], failedSlots: number): boolean {
  if (failedSlots === 0 || serviceMode(service) !== 'replicated') return true
  return new Set(tasks.filter(isTaskDesired).map(({ slot }) => slot)).size < replicasOf(service.spec)
}

/** With any other restart policy, the slot is empty because its node is gone. */
function mayBeLast({ spec }: Task): boolean {
  const { condition, attemptsMax } = restartPolicyOf(spec?.restart)
  return condition === 'none' || attemptsMax > 0
}
