import type { ExaminedNetwork, LostPath, NetworkPaths } from '../../../src/api/engine/network-examination.ts'
import { withoutMask } from '../../../src/base/ip-address.ts'
import type { NetnsPath } from '../../kernel/netns.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import { isolationOf } from '../overlay/isolation.ts'
import { fittingMtu } from '../overlay/overlay-links.ts'
import type { OverlayNetwork } from '../overlay/overlay-network.ts'
import { measureLoss } from './measure-loss.ts'
import { probePaths, SMALL_BYTES, type ProbeDeps } from './probe-paths.ts'
import { probeClosedPort, probeDespiteLoss } from './probe-ports.ts'

/** Number of nodes to test if the request names none. */
const CHOSEN_MAX = 8

type Deps = ProbeDeps & { readonly kernel: Pick<NetworkKernel, 'netns' | 'sockets'> }

/** Tests which nodes this one reaches on a network. Only addresses in the network's table are contacted. */
export async function networkPaths(
  deps: Deps,
  { sandboxPath: netns, table, id: ID }: OverlayNetwork,
  { Nodes, Tasks = [] }: ExaminedNetwork,
  signal: AbortSignal,
): Promise<readonly NetworkPaths[]> {
  const { kernel } = deps
  if (!kernel.netns.exists(netns)) return []
  const hosts = new Map(
    table.nodes.flatMap(node => {
      const [address] = addressesIn(node)
      return address === undefined ? [] : [[withoutMask(address), node.dataAddress] as const]
    }),
  )
  const nodes = Nodes?.filter(address => hosts.has(address)) ?? [...hosts.keys()].slice(0, CHOSEN_MAX)
  // On a network with isolated services this host may not connect to containers.
  const mayProbeTasks = isolationOf(table) === undefined
  const endpoints = new Set(table.endpoints.map(endpoint => addressesIn(endpoint)[0]))
  const tasks = Tasks.filter(address => mayProbeTasks && endpoints.has(address))
  const wrongChecksumsBefore = kernel.netns.wrongChecksums(netns)
  const { lost, heard } = await probePaths(
    deps,
    netns,
    {
      addresses: [...nodes, ...tasks],
      fullBytes: fittingMtu(table),
    },
    signal,
  )
  const unreachable = lost.filter(({ Kind }) => Kind === 'all').map(({ Address }) => Address)
  const up = await hostsUp(
    deps,
    unreachable.flatMap(address => hosts.get(address) ?? []),
    signal,
  )
  const impaired = await impairedPaths(
    deps,
    netns,
    nodes.filter(address => !unreachable.includes(address)),
    signal,
  )
  return [
    {
      ID,
      Lost: [
        ...lost.map(path => {
          const Host = hosts.get(path.Address)
          return Host === undefined ? path : { ...path, Host, IsHostUp: path.Kind !== 'all' || up.has(Host) }
        }),
        ...impaired.map(path => ({ ...path, Host: hosts.get(path.Address) ?? '' })),
      ],
      Heard: heard.filter(address => hosts.has(address)),
      WrongChecksums: kernel.netns.wrongChecksums(netns) - wrongChecksumsBefore,
    },
  ]
}

/** Of the nodes that answer pings, those that lose some, and those that do not answer TCP. */
async function impairedPaths(
  deps: Deps,
  netns: NetnsPath,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<readonly LostPath[]> {
  const probeTcp = async (Address: string): Promise<readonly LostPath[]> => {
    const answer = await probeDespiteLoss(() => probeClosedPort(deps.kernel.sockets, netns, Address, deps.clock))
    return answer === 'silent' ? [{ Address, Kind: 'tcp' }] : []
  }
  const [losses, withoutTcp] = await Promise.all([
    measureLoss(deps, netns, addresses, signal),
    Promise.all(addresses.map(probeTcp)),
  ])
  return [
    ...[...losses].map(([Address, LossPercent]): LostPath => ({ Address, Kind: 'some', LossPercent })),
    ...withoutTcp.flat(),
  ]
}

/** Tests which hosts answer outside the tunnel. */
export async function hostsUp(
  deps: ProbeDeps,
  hosts: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const addresses = [...new Set(hosts)]
  if (addresses.length === 0) return new Set()
  const { lost } = await probePaths(deps, undefined, { addresses, fullBytes: SMALL_BYTES }, signal)
  return new Set(addresses.filter(host => !lost.some(({ Address }) => Address === host)))
}
