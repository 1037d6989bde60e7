import type { NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { HOST_TABLE, HOST_TABLE6 } from '../bridge/firewall-rules.ts'
import type { HostFirewall } from '../bridge/host-firewall.ts'
import type { ContainerState } from '../container-attachments.ts'
import type { NetworkedContainer } from '../container-networks.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import type { EndpointRecord } from '../network-records.ts'
import type { OverlayNetwork } from '../overlay/overlay-network.ts'
import { linkDifferences, type LinkReader } from './compare-links.ts'
import type { KernelRules } from './kernel-rules.ts'
import { linkFaults, RESTART_REMEDY, ruleFaults } from './overlay-faults.ts'

/** Faults that keep one container from reaching others. */
export async function containerFaults(
  kernel: NetworkKernel,
  subject: {
    readonly network: OverlayNetwork
    readonly container: NetworkedContainer
    readonly endpoint: EndpointRecord
    readonly state: ContainerState
    readonly rules: KernelRules
    readonly links: LinkReader
  },
): Promise<readonly NetworkFault[]> {
  const { network, container, endpoint, state, rules, links } = subject
  // `resolver` and `replies` are the container's expected nftables rules, for DNS and for routing mesh replies.
  const { netns, resolver, replies } = state
  if (!kernel.netns.exists(netns)) return []
  const Network = network.table.name
  // The link operations that connect the container: `here` in the network's namespace, `inside` in the container's.
  const { here, inside } = network.plugged(netns, endpoint)
  const differences = [...linkDifferences(links, network.sandboxPath, here), ...linkDifferences(links, netns, inside)]
  // The only neighbour entry of a container is its gateway's.
  const firstDifference = differences.find(({ operation }) => operation.kind !== 'add-neighbour')
  const faults: NetworkFault[] = []
  if (firstDifference !== undefined)
    faults.push({
      Code: 'task-cut-off',
      Network,
      Problem:
        `the container ${container.name} is not connected: ` +
        `${describe(firstDifference.operation)} is ${firstDifference.found}`,
      Remedy: 'restart the container, or let its service replace it (docker service update --force)',
      // The addresses that this fault makes unreachable; `*` would mean all.
      Explains: addressesIn(endpoint),
    })
  const isChanged = async (wanted: string | undefined): Promise<boolean> =>
    wanted !== undefined && (await rules.allDifferences(netns, wanted)).length > 0
  const uplink = firstDifference === undefined && state.uplink?.networkId === network.id ? state.uplink : undefined
  if (uplink !== undefined) {
    const [broken] = linkDifferences(
      links,
      network.sandboxPath,
      uplink.links.filter(({ kind }) => kind !== 'add-neighbour'),
    )
    if (broken !== undefined || differences.length > 0)
      faults.push({
        Code: 'task-cut-off',
        Network,
        Problem:
          `the container ${container.name} has no way out: ` +
          (broken === undefined
            ? 'its neighbour entry for the gateway was changed'
            : `${describe(broken.operation)} is ${broken.found}`),
        Remedy: 'restart the container, or let its service replace it (docker service update --force)',
      })
    if ((await rules.allDifferences(network.sandboxPath, uplink.rules)).length > 0)
      faults.push({
        Code: 'rules-differ',
        Network,
        Problem: "the rules for the way out of the network's containers were changed",
        Remedy: RESTART_REMEDY,
      })
  }
  if (network.table.ingress && (await isChanged(replies())))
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

/** Faults that keep all containers of this host from reaching others. */
export async function hostFaults(
  kernel: Pick<NetworkKernel, 'netns'>,
  firewall: Pick<HostFirewall, 'rules' | 'warnings' | 'forwards'>,
  rules: KernelRules,
): Promise<readonly NetworkFault[]> {
  const text = firewall.rules()
  const changed: string[] = []
  for (const table of [HOST_TABLE, HOST_TABLE6])
    if (text.includes(`table ${table} {`)) {
      const differences = await rules.differences(undefined, table, text)
      changed.push(...differences.map(({ part }) => `${table}, ${part}`))
    }
  return [
    ...(firewall.forwards && kernel.netns.readSysctl(undefined, 'ipv4/ip_forward') === '0'
      ? [
          {
            Code: 'setting-off' as const,
            Problem:
              'this host does not forward packets: containers reach nothing outside, and published ports do not answer',
            Remedy: 'sysctl -w net.ipv4.ip_forward=1; then find what disables it (grep -r ip_forward /etc/sysctl*)',
          },
        ]
      : []),
    ...(changed.length === 0
      ? []
      : [
          {
            Code: 'rules-differ' as const,
            Problem: `another program has changed the rules of the networks (${changed.join('; ')})`,
            Remedy: RESTART_REMEDY,
          },
        ]),
    ...firewall.warnings().map((warning): NetworkFault => ({
      Code: 'firewall-drops',
      Problem: warning.replace(/^WARNING: /, '').replace(/\. .*$/s, ''),
      Remedy: warning.replace(/^.*?\. /s, ''),
    })),
  ]
}

/** Differences between a network's sandbox and the state that the daemon wrote. */
export async function sandboxFaults(
  kernel: NetworkKernel,
  network: OverlayNetwork,
  rules: KernelRules,
): Promise<readonly NetworkFault[]> {
  const { sandboxPath, table } = network
  if (!kernel.netns.exists(sandboxPath))
    return [
      {
        Code: 'tunnel-broken',
        Network: table.name,
        Problem: "the network's namespace is gone",
        Remedy: RESTART_REMEDY,
        Explains: ['*'],
      },
    ]
  const state = network.state()
  const wrongSysctls = Object.entries(state.sysctls).filter(([key, value]) => {
    const found = kernel.netns.readSysctl(sandboxPath, key)
    return found !== '' && found !== value
  })
  // The set `reachable` of isolated networks differs on healthy hosts too.
  const changed = (await rules.allDifferences(sandboxPath, state.rules)).filter(({ part }) => part !== 'set reachable')
  return [
    ...wrongSysctls.map(([key, value]): NetworkFault => ({
      Code: 'setting-off',
      Network: table.name,
      Problem:
        `the setting net.${key.replaceAll('/', '.')} of the network is not ${value}: ` +
        'virtual IPs and published ports do not work',
      Remedy: RESTART_REMEDY,
    })),
    ...linkFaults(table, linkDifferences(kernel.links, sandboxPath, state.links)),
    ...ruleFaults(table, changed),
  ]
}
