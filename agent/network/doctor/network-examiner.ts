import { join } from 'node:path'
import type {
  ClosedManager,
  ExaminedNetwork,
  FirewallDrop,
  NetworkExamination,
  NetworkExaminationRequest,
  NetworkFault,
  NetworkPaths,
} from '../../../src/api/engine/network-examination.ts'
import type { Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { poll } from '../../../src/base/async/poll.ts'
import type { Random } from '../../../src/base/random.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { hostSubnets } from '../addresses/host-subnets.ts'
import type { HostFirewall } from '../bridge/host-firewall.ts'
import type { ContainerAttachments } from '../container-attachments.ts'
import type { NetworkRegistry } from '../network-registry.ts'
import { vxlanPortOf } from '../overlay/overlay-links.ts'
import type { OverlayNetwork } from '../overlay/overlay-network.ts'
import type { Overlays } from '../overlay/overlays.ts'
import { cachedLinks, type LinkReader } from './compare-links.ts'
import { containerFaults, hostFaults, sandboxFaults } from './kernel-faults.ts'
import { findDrops } from './find-drops.ts'
import { hiddenRouteFaults } from './hidden-routes.ts'
import { KernelRules } from './kernel-rules.ts'
import { hostsUp, networkPaths } from './network-paths.ts'
import { staleServices, tableFault } from './overlay-faults.ts'
import { nameFaults } from './probe-names.ts'
import { probeDespiteLoss, probePort } from './probe-ports.ts'

const MANAGER_PORT = 2377
/** Time for changes in the managers' tables to reach this node, where they may queue behind container starts. */
const PROPAGATION_MS = 10_000
const PROPAGATION_POLL_MS = 100
/** Limit of containers whose DNS is tested, for each network. */
const DNS_PROBES_MAX = 50
const NAME_ATTEMPTS = 2

type WithLock = <T>(work: () => Promise<T>) => Promise<T>

export interface NetworkExaminerDeps {
  readonly kernel: NetworkKernel
  readonly registry: NetworkRegistry
  readonly overlays: Overlays
  readonly attachments: ContainerAttachments
  readonly firewall: HostFirewall
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly netnsFolder: string
}

/**
 * Diagnoses connections between containers for `shoal network doctor`: compares the kernel with the state that the
 * daemon wrote, and sends test packets to other nodes.
 */
export class NetworkExaminer {
  readonly #deps: NetworkExaminerDeps
  #examinations = 0

  constructor(deps: NetworkExaminerDeps) {
    this.#deps = deps
  }

  /** @param withLock runs a function while no other change of networks is in progress */
  async examine(
    { Networks = [], Managers = [], IsBrief = false }: NetworkExaminationRequest,
    withLock: WithLock,
    signal: AbortSignal,
  ): Promise<NetworkExamination> {
    const { clock } = this.#deps
    // The requested networks that this node has, each with its part of the request (`wish`).
    const known = Networks.flatMap(requested => {
      const network = this.#deps.overlays.get(requested.ID ?? '')
      return network === undefined ? [] : [{ wish: requested, network }]
    })
    const [kernelFaults, paths, dnsFaults, managers] = await Promise.all([
      this.#compareWithKernel(
        known.map(({ network }) => ({ network, containers: IsBrief ? [] : this.#containers(network) })),
        withLock,
      ),
      Promise.all(known.map(({ wish, network }) => this.#paths(wish, network, withLock, signal))),
      Promise.all(
        known.map(({ wish, network }) =>
          this.#checkNames(wish, network, IsBrief ? [] : this.#containers(network), withLock, signal),
        ),
      ),
      this.#unreachableManagers(Managers, signal),
    ])
    const routeFaults = IsBrief ? [] : await withLock(async () => this.#hiddenRoutes(known.map(each => each.network)))
    return {
      Faults: unique([...kernelFaults, ...routeFaults, ...dnsFaults.flat()]),
      Networks: paths.flat(),
      ClosedManagers: managers,
      Drops: IsBrief ? [] : await this.#findDrops(),
      TimeMs: clock.nowMs(),
    }
  }

  /** Probes the paths to other nodes. Empty if the network was removed from this node during the probes. */
  async #paths(
    requested: ExaminedNetwork,
    network: OverlayNetwork,
    withLock: WithLock,
    signal: AbortSignal,
  ): Promise<readonly NetworkPaths[]> {
    const networkExists = async (): Promise<boolean> => this.#deps.overlays.get(network.id) === network
    try {
      const paths = await networkPaths(this.#deps, network, requested, signal)
      return (await networkExists()) ? paths : []
    } catch (error) {
      if (await withLock(networkExists)) throw error
      return []
    }
  }

  #hiddenRoutes(overlays: readonly OverlayNetwork[]): readonly NetworkFault[] {
    const { kernel, registry } = this.#deps
    const bridges = new Set(registry.bridges().map(({ name }) => name))
    const host = hostSubnets(kernel, { nameservers: [], isOurs: link => bridges.has(link) })
    return hiddenRouteFaults(
      host,
      overlays.map(({ table }) => table),
      registry.records(),
    )
  }

  #containers({ id }: OverlayNetwork): readonly string[] {
    return this.#deps.attachments.members(id).map(({ container }) => container.id)
  }

  /**
   * Differences between the kernel and the daemon's state. Networks and containers may disappear between two calls of
   * `withLock`.
   */
  async #compareWithKernel(
    networks: readonly { readonly network: OverlayNetwork; readonly containers: readonly string[] }[],
    withLock: WithLock,
  ): Promise<readonly NetworkFault[]> {
    const { kernel, firewall, attachments, overlays, netnsFolder } = this.#deps
    using rules = new KernelRules(kernel, join(netnsFolder, `examined-${this.#examinations++}`))
    const faults = [...(await withLock(() => hostFaults(kernel, firewall, rules)))]
    const cached = cachedLinks(kernel.links)
    for (const { network, containers } of networks) {
      const networkExists = (): boolean => overlays.get(network.id) === network
      faults.push(...(await withLock(async () => (networkExists() ? sandboxFaults(kernel, network, rules) : []))))
      for (const id of containers) {
        const check = async (links: LinkReader): Promise<readonly NetworkFault[]> => {
          const member = attachments.members(network.id).find(({ container }) => container.id === id)
          const state = attachments.state(id)
          if (member === undefined || state === undefined || !networkExists()) return []
          const found = await containerFaults(kernel, { ...member, network, state, rules, links })
          // A stopping container does not take the lock, so it may be gone by now.
          return attachments.state(id) === undefined ? [] : found
        }
        // Take the lock only to confirm a fault: on a busy node that means waiting for container starts and table
        // updates.
        if ((await check(cached)).length > 0) faults.push(...(await withLock(() => check(kernel.links))))
      }
    }
    return faults
  }

  /** Checks that names resolve to the addresses in the managers' tables. */
  async #checkNames(
    { Services = [], Version = 0 }: ExaminedNetwork,
    network: OverlayNetwork,
    containers: readonly string[],
    withLock: WithLock,
    signal: AbortSignal,
  ): Promise<readonly NetworkFault[]> {
    const { clock } = this.#deps
    // The managers' newest table may still be on its way.
    const staleServiceNames = (): readonly string[] =>
      network.table.revision > Version ? [] : staleServices(network.table, Services)
    await poll(() => staleServiceNames().length === 0, {
      clock,
      signal,
      intervalMs: PROPAGATION_POLL_MS,
      timeoutMs: PROPAGATION_MS,
    })
    // The verdict is taken now: during the DNS probes, the table may pass through another outdated revision.
    const stale = staleServiceNames()
    const sample = containers.slice(0, network.table.ingress ? 0 : DNS_PROBES_MAX)
    const dnsFaults = await Promise.all(sample.map(id => this.#nameFaults(network, id, withLock)))
    return [...(stale.length > 0 ? [tableFault(network.table, stale)] : []), ...dnsFaults.flat()]
  }

  /** Reports only DNS faults that persist on retry: containers and names may change during a query. */
  async #nameFaults(network: OverlayNetwork, id: string, withLock: WithLock): Promise<readonly NetworkFault[]> {
    const { attachments, kernel } = this.#deps
    let faults: readonly NetworkFault[] = []
    for (let attempts = 0; ; attempts++) {
      const container = attachments.members(network.id).find(member => member.container.id === id)?.container
      const state = attachments.state(id)
      if (container === undefined || state === undefined || !kernel.netns.exists(state.netns)) return []
      if (attempts === NAME_ATTEMPTS) return faults
      faults = await nameFaults(this.#deps, network, container, state)
      if (faults.length === 0) return []
      // Wait for any change in progress before retrying.
      await withLock(async () => {})
    }
  }

  async #unreachableManagers(addresses: readonly string[], signal: AbortSignal): Promise<readonly ClosedManager[]> {
    const closed = await Promise.all(
      addresses.map(async Address => {
        const { host, port } = splitAddress(Address)
        const Reason = await probeDespiteLoss(() => probePort(host, port, this.#deps.clock))
        return Reason === 'open' ? [] : [{ Address, Reason }]
      }),
    )
    const hostOf = ({ Address }: { readonly Address: string }): string => splitAddress(Address).host
    const up = await hostsUp(this.#deps, closed.flat().map(hostOf), signal)
    return closed.flat().map(each => ({ ...each, IsHostUp: up.has(hostOf(each)) }))
  }

  /**
   * Lists other firewalls' chains that drop the cluster's traffic. Best effort, since they only serve to explain lost
   * packets.
   */
  async #findDrops(): Promise<readonly FirewallDrop[]> {
    const { kernel, overlays, logger } = this.#deps
    const tunnelPorts = new Set(
      overlays
        .all()
        .flatMap(({ table }) =>
          table.encrypted ? overlays.encryption().keys.map(({ port }) => port) : [vxlanPortOf(table)],
        ),
    )
    try {
      return findDrops(await kernel.nft.list(undefined, 'list ruleset\n'), [
        ...[...tunnelPorts].flatMap(Port =>
          (['in', 'out'] as const).map(Direction => ({ Protocol: 'udp' as const, Port, Direction })),
        ),
        ...(['in', 'out'] as const).map(Direction => ({ Protocol: 'tcp' as const, Port: MANAGER_PORT, Direction })),
      ])
    } catch (err) {
      logger.debug('the rules of this host could not be read', { err })
      return []
    }
  }
}

/** Removes duplicates: a container's rules are checked for each of its networks. */
function unique(faults: readonly NetworkFault[]): readonly NetworkFault[] {
  return [...new Map(faults.map(fault => [`${fault.Code} ${fault.Problem}`, fault])).values()]
}

function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const at = address.lastIndexOf(':')
  return { host: address.slice(0, at).replace(/^\[|\]$/g, ''), port: Number(address.slice(at + 1)) }
}
