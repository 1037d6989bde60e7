import type { ServiceRow } from '../../api/dashboard/live.ts'
import type { Task } from './cluster-state.ts'
import { sentence, size } from './words.ts'

/** Why a task ended, as a sentence. */
export function failureReason(task: Task, service: ServiceRow): string {
  if (!task.isOutOfMemory) return sentence(shortFailure(task, service))
  if (!task.isCurrent) return 'Killed: out of memory.'
  return service.limit.memoryBytes > 0
    ? `Killed: it used more than its memory limit of ${size(service.limit.memoryBytes)}.`
    : 'Killed: its node ran out of memory.'
}

/** Why a task ended, in a few words. */
export function shortFailure({ isOutOfMemory, isCurrent, error, state }: Task, { limit }: ServiceRow): string {
  if (state === 'complete') return 'exited with status 0'
  if (error.endsWith('unhealthy container')) return 'failed its health check'
  if (isOutOfMemory)
    return `out of memory${isCurrent && limit.memoryBytes > 0 ? ` (limit ${size(limit.memoryBytes)})` : ''}`
  return (error || state).replace(/^task: non-zero exit \((\d+)\)/, 'exited with status $1').replace('dockerexec: ', '')
}
