import type { TaskUsage } from '../src/api/generated/dispatcher.ts'
import type { SessionParts } from './session.ts'

/**
 * Samples the resource usage of the tasks that the manager's last heartbeat response asked for. Tasks whose containers
 * cannot be measured are left out.
 */
export async function measureTasks(
  { executor, worker, clock }: Pick<SessionParts, 'executor' | 'worker' | 'clock'>,
  taskIds: readonly string[],
): Promise<readonly TaskUsage[]> {
  if (taskIds.length === 0) return []
  const containers = new Map(worker.statuses().map(([id, status]) => [id, status.container?.containerId ?? '']))
  const usages: TaskUsage[] = []
  for (const taskId of taskIds) {
    const containerId = containers.get(taskId) ?? ''
    const usage = containerId === '' ? undefined : await executor.usage(containerId).catch(() => undefined)
    if (usage !== undefined) usages.push({ taskId, atMs: Math.round(clock.monotonicMs()), ...usage })
  }
  return usages
}
