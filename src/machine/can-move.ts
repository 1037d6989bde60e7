import type { TaskPlacement } from '../api/engine/placement-json.ts'
import type { Task } from '../api/engine/swarm-json.ts'
import type { ApiClient } from '../client/api-client.ts'

/**
 * Whether a node other than those to be drained could run the task. A drain takes sticky volumes along, so their
 * location is no obstacle.
 */
export async function canMove(manager: ApiClient, { ID = '' }: Task, drainedIds: readonly string[]): Promise<boolean> {
  // A task that has ended meanwhile needs no node.
  const placement = await manager.get<TaskPlacement>(`/shoal/tasks/${ID}/placement`).catch(() => undefined)
  return (
    placement?.Nodes.some(
      node => !drainedIds.includes(node.ID) && node.Lacks.every(({ Filter }) => Filter === 'volumes'),
    ) ?? true
  )
}
