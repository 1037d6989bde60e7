import type { Service, Task } from '../../src/api/generated/objects.ts'
import { replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import {
  isAtLeast,
  isAtMost,
  isTaskDesired,
  isTaskLive,
  isTaskServing,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { groupBy } from '../../src/base/group-by.ts'
import { endedMs, hasFailed, startedMs } from './crash-history.ts'

/** The slots of a service by their state. A slot of a global service is a node. */
interface SlotSummary {
  /** The number of slots with a task that serves. */
  readonly serving: number
  /** Since when their tasks run, for those of them that have had a crash. */
  readonly restartedMs: readonly number[]
  /** A task of each other slot that has one to run, the oldest first. */
  readonly starting: readonly Task[]
  /** Whether one of those follows a crash. */
  readonly isRetrying: boolean
  /** The last task of each remaining slot. */
  readonly vacant: readonly Task[]
}

/** What finders need of a service's tasks. It does not depend on the time, so it is kept until one of them changes. */
export interface ServiceTaskSummary extends SlotSummary {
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
export function summarizeServiceTasks(
  service: Service,
  tasks: readonly Task[],
  crashed: Iterable<string>,
): ServiceTaskSummary {
  const waiting: Task[] = []
  const failed = new Map<string, Task>()
  let [running, isActive] = [0, false]
  for (const task of tasks) {
    if (isTaskDesired(task) && isTaskLive(task)) {
      isActive = true
      if (stateOf(task) === 'running') running++
      else if (isAtMost(stateOf(task), 'pending') || task.status?.err) waiting.push(task)
    } else if (hasFailed(task) && task.desiredState !== 'remove' && isOfCurrentRun(service, task)) {
      const other = failed.get(taskSlotText(task))
      if (other === undefined || endedMs(other) < endedMs(task)) failed.set(taskSlotText(task), task)
    }
  }
  const crashedSlots = new Set(crashed)
  const slots = new Set([...crashedSlots, ...failed.keys()])
  const retried = new Set<string>()
  for (const task of slots.size === 0 ? [] : tasks) {
    const slot = taskSlotText(task)
    if (!slots.has(slot)) continue
    if (isTaskDesired(task) && stateOf(task) !== 'complete') retried.add(slot)
    if (isTaskDesired(task) || isSuccessor(task, failed.get(slot))) failed.delete(slot)
  }
  const abandoned = lacksTasks(service, tasks, failed.size) ? [...failed.values()].filter(hasLimitedRestarts) : []
  waiting.sort((a, b) => dueMs(a) - dueMs(b))
  return { service, running, waiting, abandoned, retried, isActive, ...summarizeSlots(tasks, crashedSlots) }
}

function summarizeSlots(tasks: readonly Task[], crashed: ReadonlySet<string>): SlotSummary {
  const rankOf = (task: Task): number => (!isTaskDesired(task) || !isTaskLive(task) ? 0 : isTaskServing(task) ? 2 : 1)
  // The task that speaks for each slot: a serving one, else a starting one, else the youngest.
  const bySlot = new Map<string, Task>()
  for (const task of tasks) {
    if (task.desiredState === 'remove') continue
    const other = bySlot.get(taskSlotText(task))
    if (other === undefined || (rankOf(task) - rankOf(other) || Number(isSuccessor(task, other))) > 0)
      bySlot.set(taskSlotText(task), task)
  }
  const ranked = groupBy(bySlot.values(), rankOf)
  const [vacant = [], starting = [], serving = []] = [0, 1, 2].map(rank => ranked.get(rank))
  const hasCrashed = (task: Task): boolean => crashed.has(taskSlotText(task))
  return {
    serving: serving.length,
    restartedMs: serving.filter(hasCrashed).map(({ status }) => status?.appliedAtMs ?? 0),
    starting: starting.toSorted((a, b) => startedMs(a) - startedMs(b)),
    isRetrying: starting.some(hasCrashed),
    vacant,
  }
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

export function isOfCurrentRun({ jobStatus, spec }: Service, task: Task): boolean {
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
function hasLimitedRestarts({ spec }: Task): boolean {
  const { condition, attemptsMax } = restartPolicyOf(spec?.restart)
  return condition === 'none' || attemptsMax > 0
}
