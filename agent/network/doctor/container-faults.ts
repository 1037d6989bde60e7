import type { NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import type { ContainerState } from '../container-attachments.ts'
import type { NetworkedContainer } from '../container-networks.ts'
import type { EndpointRecord } from '../network-records.ts'
import type { OverlayNetwork } from '../overlay/overlay-network.ts'
import { linkDifferences } from './compare-links.ts'
import type { KernelRules } from './kernel-rules.ts'
import { RESTART_REMEDY } from './overlay-faults.ts'

/** Faults that keep one container from reaching others. */
export async function containerFaults(
  kernel: NetworkKernel,
  of: {
    readonly network: OverlayNetwork
    readonly container: NetworkedContainer
    readonly endpoint: EndpointRecord
    readonly state: ContainerState
    readonly rules: KernelRules
  },
): Promise<readonly NetworkFault[]> {
  const { network, container, endpoint, state, rules } = of
  const { netns, resolver, replies } = state
  if (!kernel.netns.exists(netns)) return []
  const Network = network.table.name
  const { here, inside } = network.plugged(netns, endpoint)
  const differences = [...linkDifferences(kernel, network.sandboxPath, here), ...linkDifferences(kernel, netns, inside)]
  const [cut] = differences
  const faults: NetworkFault[] = []
  if (cut !== undefined)
    faults.push({
      Code: 'task-cut-off',
      Network,
      Problem: `the container ${container.name} is not connected: ${describe(cut.operation)} is ${cut.found}`,
      Remedy: 'restart the container, or let its service replace it (docker service update --force)',
      Explains: addressesIn(endpoint),
    })
  const isChanged = async (wanted: string | undefined): Promise<boolean> =>
    wanted !== undefined && (await rules.allDifferences(netns, wanted)).length > 0
  if (network.table.ingress && (await isChanged(replies)))
    faults.push({
      Code: 'container-rules',
      Network,
      Problem:
        `the container ${container.name} does not answer clients of published ports: ` +
        'its rules for replies were changed',
      Remedy: `${RESTART_REMEDY}. A program in the container changes its nftables: does it need NET_ADMIN?`,
    })
  if (!network.table.ingress && (await isChanged(resolver)))
    faults.push({
      Code: 'names-wrong',
      Network,
      Problem: `the container ${container.name} cannot resolve names: its rules for port 53 were changed`,
      Remedy: `${RESTART_REMEDY}. A program in the container changes its nftables: does it need NET_ADMIN?`,
    })
  return faults
}

function describe(operation: { readonly kind: string }): string {
  const { link, name, cidr } = operation as { readonly link?: string; readonly name?: string; readonly cidr?: string }
  return cidr === undefined ? `its interface ${name ?? link ?? ''}` : `its address ${cidr}`
}
