import type { NetworkAttachment, Node } from '../../src/api/generated/objects.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { addressesOf, attachmentOf, type Allocation } from './allocation.ts'
import { hasIpv6, isAddressed } from './network-roles.ts'
import { fullNetwork } from './shortages.ts'

/** Allocates each node's own address on its overlays: the ingress network, and the networks of its live tasks. */
export function allocateNodes(allocation: Allocation, nowMs: number): void {
  const ingress = allocation.ingress()
  const everywhere = isAddressed(ingress) ? [ingress.id] : []
  const others = new Set<string>()
  for (const network of allocation.networks()) if (network !== ingress && isAddressed(network)) others.add(network.id)
  const unattached = new Map<string, Node>()
  for (const node of allocation.view.list('node')) {
    const wanted = [...everywhere]
    for (const { networkId } of allocation.view.networksOfNode(node.id))
      if (others.has(networkId)) wanted.push(networkId)
    const attachments = attach(allocation, node, wanted)
    if (attachments.length < wanted.length) unattached.set(node.id, node)
    // Without a new address there must be no write, or the decision would never settle.
    if (attachments.length !== node.attachments.length || attachments.some((each, at) => each !== node.attachments[at]))
      allocation.putNode({ ...node, attachments })
  }
  if (unattached.size > 0) explainHeldTasks(allocation, unattached, nowMs)
}

/** False for an attachment by an older leader, which gave no IPv6 address. */
function isWhole(allocation: Allocation, { networkId, address6 }: NetworkAttachment): boolean {
  return (address6 !== undefined) === hasIpv6(allocation.network(networkId))
}

function attach(allocation: Allocation, node: Node, networkIds: readonly string[]): NetworkAttachment[] {
  const attachments: NetworkAttachment[] = []
  for (const networkId of networkIds) {
    const held = node.attachments.find(attachment => attachment.networkId === networkId)
    if (held !== undefined && isWhole(allocation, held)) {
      attachments.push(held)
      continue
    }
    const addresses = allocation.takeAddresses(networkId, { held: held === undefined ? {} : addressesOf(held) })
    if (addresses !== undefined)
      attachments.push(attachmentOf(addresses, { networkId, aliases: [], driverOptions: {} }))
    // Only the routing mesh needs an address for each node (D-955).
    else if (held !== undefined || networkId !== allocation.ingress()?.id)
      attachments.push(held ?? { networkId, addresses: [], aliases: [], driverOptions: {} })
  }
  return attachments
}

/** Explains why tasks with published ports wait: their node has no address on the ingress network. */
function explainHeldTasks(allocation: Allocation, nodes: ReadonlyMap<string, Node>, nowMs: number): void {
  const ingress = allocation.ingress()
  if (ingress === undefined) return
  const reason = fullNetwork(ingress)
  for (const task of allocation.view.tasksOnNetwork(ingress.id)) {
    const { status } = task
    const node = stateOf(task) === 'assigned' ? nodes.get(task.nodeId) : undefined
    if (node === undefined || status === undefined) continue
    const err = `node ${node.description?.hostname ?? node.id} has no address for published ports: ${reason}`
    if (status.err !== err) allocation.putTask({ ...task, status: { ...status, err, appliedAtMs: nowMs } })
  }
}
