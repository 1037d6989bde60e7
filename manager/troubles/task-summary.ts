import type { Service, Task } from '../../src/api/generated/objects.ts'
import { replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import {
  isAtLeast,
  isAtMost,
  isOutOfMemory,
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
  /** The start times of the serving tasks in slots that have had a crash, except those of an update or rollback. */
  readonly restartedMs: readonly number[]
  /** One starting task for each slot that has no serving task, oldest first. */
  readonly starting: readonly Task[]
  /** Whether any starting task replaces a crashed task. */
  readonly isRetrying: boolean
  /** The last task of each slot that has neither a serving nor a starting task. */
  readonly vacant: readonly Task[]
}

/** Summary of a service's tasks for the detectors. Independent of time, so it is cached until a task changes. */
export interface ServiceTaskSummary extends SlotSummary {
  readonly service: Service
  readonly running: number
  /** Tasks that should run, but are unscheduled or report an error; sorted by dueMs(). */
  readonly waiting: readonly Task[]
  /** The last task of each failed slot that will not be restarted. */
  readonly abandoned: readonly Task[]
  /** The stored tasks that were killed for memory. */
  readonly killed: readonly Task[]
  /** The slots that have had a failure or an exit, and have a replacement task. */
  readonly retried: ReadonlySet<string>
  /** Whether the service has a task that should run and has not terminated. */
  readonly isActive: boolean
}

/** Summarizes a service's tasks. @param crashed slots with recent crashes, whose tasks the store may have deleted */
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
      // The error of a stalled replica says where it listens: it has started, and waits for nothing.
      else if (isAtMost(stateOf(task), 'pending') || (task.status?.err && task.status.initializing !== false))
        waiting.push(task)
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
  const killed = tasks.filter(isOutOfMemory)
  return { service, running, waiting, abandoned, killed, retried, isActive, ...summarizeSlots(tasks, crashedSlots) }
}

function summarizeSlots(tasks: readonly Task[], crashed: ReadonlySet<string>): SlotSummary {
  const rankOf = (task: Task): number => (!isTaskDesired(task) || !isTaskLive(task) ? 0 : isTaskServing(task) ? 2 : 1)
  // Pick the task that represents each slot: a serving one, else a starting one, else the newest.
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
    restartedMs: serving
      .filter(task => hasCrashed(task) && task.restart?.byUpdate !== true)
      .map(({ status }) => status?.appliedAtMs ?? 0),
    starting: starting.toSorted((a, b) => startedMs(a) - startedMs(b)),
    isRetrying: starting.some(hasCrashed),
    vacant,
  }
}

/** When the task began to wait. For an assigned task, that is when it reported its error. */
export function dueMs({ meta, restart, status }: Task): number {
  const hasNode = status !== undefined && isAtLeast(status.state, 'assigned')
  return Math.max(meta?.createdAtMs ?? 0, restart?.notBeforeMs ?? 0, hasNode ? status.appliedAtMs : 0)
}

/** Whether a scheduled service's previous run succeeded. Swarm jobs keep no tasks of earlier runs to judge by. */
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

/** Whether failed slots leave the service short of replicas. A slot may also be empty after scaling down. */
function lacksTasks(service: Service, tasks: readonly Task[], failedSlots: number): boolean {
  if (failedSlots === 0 || serviceMode(service) !== 'replicated') return true
  return new Set(tasks.filter(isTaskDesired).map(({ slot }) => slot)).size < replicasOf(service.spec)
}

/** Whether the restart policy can give up. With any other policy, a slot is only empty because its node is gone. */
function hasLimitedRestarts({ spec }: Task): boolean {
  const { condition, attemptsMax } = restartPolicyOf(spec?.restart)
  return condition === 'none' || attemptsMax > 0
}
