import type { NodesPlan, NodesPlanRequest } from '../api/engine/placement-json.ts'
import type { Node, Task } from '../api/engine/swarm-json.ts'
import { isUnknownRoute, type ApiClient } from '../client/api-client.ts'
import { hasText } from '../client/error-text.ts'

/**
 * Asks the managers which services would stop if the nodes were changed as given. Undefined if the managers are
 * Docker's, or too old to support the request.
 */
export async function planNodes(manager: ApiClient, Nodes: NodesPlanRequest['Nodes']): Promise<NodesPlan | undefined> {
  try {
    return await manager.post('/shoal/nodes/plan', { Nodes })
  } catch (error) {
    if (isUnknownRoute(error) || hasText(error, 'rpcUnimplemented')) return undefined
    throw error
  }
}

/**
 * The names of the replicated services with a task on this node that no other node could run once `drained` are
 * drained. Tasks of global services never move.
 */
export async function findStranded(manager: ApiClient, nodeId: string, drained: readonly Node[]): Promise<string[]> {
  const plan = await planNodes(
    manager,
    drained.map(({ ID, Spec }) => ({ ID, Spec: { ...Spec, Availability: 'drain' } })),
  )
  const filters = JSON.stringify({ node: [nodeId], 'desired-state': ['running'] })
  const tasks = await manager.get('/tasks', { filters })
  const names: string[] = []
  for (const { ID, Spec } of await manager.get('/services')) {
    const task = Spec?.Mode?.Replicated ? tasks.find(({ ServiceID }) => ServiceID === ID) : undefined
    if (task === undefined) continue
    const lacksRoom = plan?.Stranded.some(({ Name, NodeIDs }) => Name === Spec?.Name && NodeIDs.includes(nodeId))
    // Also check the placement: older managers return no plan, and a plan omits tasks that are already leaving.
    if (
      lacksRoom ||
      !(await canMove(
        manager,
        task,
        drained.map(node => node.ID ?? ''),
      ))
    )
      names.push(Spec?.Name ?? '')
  }
  return names
}

/**
 * Whether a node other than those to be drained could run the task. A drain takes sticky volumes along, so their
 * location is no obstacle.
 */
async function canMove(manager: ApiClient, { ID = '' }: Task, drainedIds: readonly string[]): Promise<boolean> {
  // A task that has ended meanwhile needs no node.
  const placement = await manager.get(`/shoal/tasks/${ID}/placement`).catch(() => undefined)
  return (
    placement?.Nodes.some(
      node => !drainedIds.includes(node.ID) && node.Lacks.every(({ Filter }) => Filter === 'volumes'),
    ) ?? true
  )
}
