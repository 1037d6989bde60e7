import { isDeepStrictEqual } from 'node:util'
import type { NetworkAttachment, Node } from '../../src/api/generated/objects.ts'
import { isTaskLive, stateOf } from '../../src/api/swarm/task-state.ts'
import { addressesOf, attachmentOf, type Allocation } from './allocation.ts'
import { hasIpv6, isAddressed } from './network-roles.ts'
import { fullNetwork } from './shortages.ts'
import type { UsedNetworks } from './used-networks.ts'

const NONE: ReadonlySet<string> = new Set()

/** Allocates each node's own address on its overlays: the ingress network, and the networks of its live tasks. */
export function allocateNodes(allocation: Allocation, used: UsedNetworks, nowMs: number): void {
  const ingress = allocation.ingress()
  const everywhere = ingress !== undefined && isAddressed(ingress) ? [ingress.id] : []
  const others = [...allocation.networks()].some(network => network !== ingress && isAddressed(network))
  const unattached = new Map<string, Node>()
  for (const node of allocation.view.list('node')) {
    // Most tasks have no network of their own. Skipping them early matters with thousands of nodes.
    const own = others ? used.of(allocation.view.tasksOfNode(node.id)) : NONE
    const wanted = own.size === 0 ? everywhere : wantedNetworks(allocation, own)
    if (isAttached(allocation, node, wanted)) continue
    const attachments = attach(allocation, node, wanted)
    if (attachments.length < wanted.length) unattached.set(node.id, node)
    // Without a new address there must be no write, or the decision would never settle.
    if (attachments.length === 0 && node.attachments.length === 0) continue
    if (!isDeepStrictEqual(node.attachments, attachments)) allocation.putNode({ ...node, attachments })
  }
  if (unattached.size > 0) explainHeldTasks(allocation, unattached, nowMs)
}

function wantedNetworks(allocation: Allocation, used: ReadonlySet<string>): string[] {
  const ingress = allocation.ingress()
  const own = [...used].filter(id => id !== ingress?.id).sort()
  return [...(ingress === undefined ? [] : [ingress.id]), ...own].filter(id => isAddressed(allocation.network(id)))
}

function isAttached(allocation: Allocation, node: Node, networkIds: readonly string[]): boolean {
  return (
    node.attachments.length === networkIds.length &&
    networkIds.every((id, at) => {
      const attachment = node.attachments[at]
      return attachment?.networkId === id && isWhole(allocation, attachment)
    })
  )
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
  for (const task of allocation.view.tasksWith('networks')) {
    const { status } = task
    const node = stateOf(task) === 'assigned' && isTaskLive(task) ? nodes.get(task.nodeId) : undefined
    if (node === undefined || status === undefined) continue
    const err = `node ${node.description?.hostname ?? node.id} has no address for published ports: ${reason}`
    if (status.err !== err && task.networks.some(({ networkId }) => networkId === ingress.id))
      allocation.putTask({ ...task, status: { ...status, err, appliedAtMs: nowMs } })
  }
}
