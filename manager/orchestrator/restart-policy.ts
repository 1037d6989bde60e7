import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isComposeReplica } from '../../src/api/swarm/stack.ts'
import { hostEndOf } from '../../src/api/swarm/status-messages.ts'
import { hasEndedByItself, stateOf } from '../../src/api/swarm/task-state.ts'

/**
 * Whether the restart policy of `task` asks for a replacement. The history is the slot's retained tasks: each
 * replacement of the same spec version counts as one restart. The reaper keeps attemptsMax + 1 tasks, so none is
 * missed.
 */
export function shouldRestart(task: Task, slotTasks: readonly Task[], options: { readonly isJob: boolean }): boolean {
  const { condition, attemptsMax, windowMs } = restartPolicyOf(task.spec?.restart)
  if (condition === 'none') return false
  const failureOnly = condition === 'on-failure' || options.isJob
  if (failureOnly && stateOf(task) === 'complete') return false
  if (attemptsMax === 0 || !usesAttempt(task)) return true
  return countRestarts(task, slotTasks, windowMs) < attemptsMax
}

/**
 * Whether the task's replacement counts against the limit of attempts. Swarm counts every one. Compose counts only a
 * program's own exits, so under `shoal up` a reboot, a lost node or a drain is free.
 */
export function usesAttempt(task: Task): boolean {
  return !isComposeReplica(task) || (hasEndedByItself(task) && hostEndOf(task) === undefined)
}

/** Counts the restarts up to `task`; with a window, only those within it before the failure. */
function countRestarts(task: Task, slotTasks: readonly Task[], windowMs: number): number {
  const sinceMs = windowMs === 0 ? -Infinity : (task.status?.appliedAtMs ?? 0) - windowMs
  const bornMs = task.meta?.createdAtMs || Infinity
  return slotTasks.filter(other => {
    const madeMs = other.meta?.createdAtMs || Infinity
    return (
      isRestart(other) &&
      other.specVersion === task.specVersion &&
      other.jobIteration === task.jobIteration &&
      madeMs <= bornMs &&
      madeMs > sinceMs
    )
  }).length
}

function isRestart({ restart }: Task): boolean {
  if (restart === undefined || restart.predecessorId === '') return false
  return !restart.byUpdate && restart.moveReason === undefined && restart.usesNoAttempt !== true
}
