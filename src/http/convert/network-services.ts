import type { Network, Node, Service, Task } from '../../api/generated/objects.ts'
import { isTaskDesired, isTaskServing } from '../../api/swarm/task-state.ts'
import { withoutMask } from '../../base/ip-address.ts'

export interface ClusterObjects {
  readonly services: readonly Service[]
  readonly tasks: readonly Task[]
  readonly nodes: readonly Node[]
}

/** dockerd's text for a missing address. */
const NO_ADDRESS = '<nil>'

/** The nodes attached to a network. */
export function networkPeersJson(
  { id }: Network,
  nodes: readonly Node[],
): readonly { readonly Name: string; readonly IP: string }[] {
  return nodes
    .filter(node => node.attachments.some(({ networkId }) => networkId === id))
    .map(node => ({ Name: hostAddress(node), IP: hostAddress(node) }))
}

/**
 * Additional fields of `network inspect --verbose`: the services on the network with their virtual IPs, published ports
 * and tasks. Containers without a service are listed under the name ''.
 */
export function networkServicesJson(network: Network, { services, tasks, nodes }: ClusterObjects): object {
  const hosts = new Map(nodes.map(node => [node.id, hostAddress(node)]))
  const servingOnNetwork = tasks.flatMap(task => {
    const attachment = task.networks.find(({ networkId }) => networkId === network.id)
    const address = attachment?.addresses[0] ?? attachment?.address6
    return address === undefined || !isTaskServing(task) || !isTaskDesired(task) ? [] : [{ task, address }]
  })
  const tasksOf = (serviceId: string): readonly object[] =>
    servingOnNetwork
      .filter(({ task }) => task.serviceId === serviceId)
      .map(({ task, address }) => ({
        Name: task.spec?.attachment?.names[0] ?? task.annotations?.name ?? task.id,
        EndpointID: task.id,
        EndpointIP: withoutMask(address),
        Info: { 'Host IP': hosts.get(task.nodeId) ?? '' },
      }))
  const standaloneContainers = tasksOf('')
  return Object.fromEntries([
    ...(standaloneContainers.length === 0
      ? []
      : [['', { VIP: NO_ADDRESS, Ports: [], LocalLBIndex: 0, Tasks: standaloneContainers }] as const]),
    ...services.flatMap(service => {
      const vip = service.endpoint?.virtualIps.find(({ networkId }) => networkId === network.id)
      const Tasks = tasksOf(service.id)
      if (vip === undefined && Tasks.length === 0) return []
      const VIP = withoutMask(vip?.address || (vip?.address6 ?? '')) || NO_ADDRESS
      const Ports = network.spec?.ingress === true ? portsJson(service) : []
      return [[service.spec?.annotations?.name ?? service.id, { VIP, Ports, LocalLBIndex: 0, Tasks }] as const]
    }),
  ])
}

function portsJson({ endpoint }: Service): readonly string[] {
  return (endpoint?.ports ?? [])
    .filter(({ publishMode, publishedPort }) => publishMode === 'ingress' && publishedPort !== 0)
    .map(({ targetPort, publishedPort }) => `Target: ${targetPort}, Publish: ${publishedPort}`)
}

function hostAddress({ description, status }: Node): string {
  return description?.dataAddress || (status?.addr ?? '')
}
