/** The words for a failure of a service, whoever has judged it. */
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { captureText } from '../../client/error-text.ts'
import { slotOf } from '../output/task-list.ts'
import { stateOf } from './service-tasks.ts'

const NO_SUITABLE_NODE = 'no suitable node'

/** By the state of an update that is no longer going forward. */
export const STOP_REASONS: Readonly<Record<string, string>> = {
  paused: 'its update has stopped',
  rollback_paused: 'its rollback has stopped',
  rollback_completed: 'its update was rolled back',
}

/** How a task ended, and how many times. */
export function describeTaskEnd(service: Service, task: Task, times = 1): string {
  const reason = task.Status?.Err || task.Status?.Message || stateOf(task)
  const verbs: Readonly<Record<string, string>> = { rejected: 'was rejected', complete: 'ended' }
  const how = `${verbs[stateOf(task)] ?? 'failed'}${times > 1 ? ` (${times} times)` : ''}`
  return `task ${service.Spec?.Name ?? ''}.${slotOf(task)} ${how}: ${reason}`
}

export function unschedulableText(task: Task): string {
  return `${task.Status?.Err ?? NO_SUITABLE_NODE}; what each node lacks: shoal task why ${task.ID ?? ''}`
}

/** Advice for a task whose node allows less than the user's computer does; otherwise empty. */
export function ulimitAdvice(task: Task): string {
  const [limit] = captureText(task.Status?.Err ?? '', 'ulimitRefused')
  return limit === undefined ? '' : `; the node allows less: lower or remove "${limit.toLowerCase()}" in ulimits`
}

/** The leader's remedy as a further line of a message; empty without one. */
export function remedyLine(remedy: string | undefined): string {
  return remedy ? `\nRemedy: ${remedy}` : ''
}
