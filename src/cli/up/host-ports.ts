import type { Node, Service } from '../../api/engine/swarm-json.ts'
import { ShoalError } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'
import { tasksOf } from '../stack/watch-stack.ts'

/** By service id: the nodes that run it. Empty if no service has a port in host mode, or the user may list no nodes. */
export async function readPortNodes(
  context: CliContext,
  stack: string,
  services: readonly Service[],
): Promise<ReadonlyMap<string | undefined, readonly Node[]>> {
  if (!services.some(({ Endpoint }) => Endpoint?.Ports?.some(port => port.PublishMode === 'host'))) return new Map()
  try {
    const [nodes, tasks] = await Promise.all([context.api().get('/nodes'), tasksOf(context, stack)])
    const running = tasks.filter(task => task.DesiredState === 'running' && task.Status?.State === 'running')
    const nodesOf = ({ ID }: Service): readonly Node[] =>
      nodes.filter(node => running.some(({ ServiceID, NodeID }) => ServiceID === ID && NodeID === node.ID))
    return new Map(services.map(service => [service.ID, nodesOf(service)]))
  } catch (error) {
    if (error instanceof ShoalError) return new Map()
    throw error
  }
}
