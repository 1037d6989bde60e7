import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import { refusePortSources } from '../../src/api/engine/port-sources.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { UserNamespace } from '../kernel/netns.ts'
import type { NetworkKernel } from '../kernel/network-kernel.ts'
import type { AttachableNetwork } from './attachable-network.ts'
import { linkedPorts, linksOf } from './bridge/container-links.ts'
import type { HostFirewall } from './bridge/host-firewall.ts'
import { checkPorts, type PortPublisher } from './bridge/port-publisher.ts'
import type { ContainerSandbox, NetworkedContainer } from './container-networks.ts'
import { ContainerResolvers } from './dns/container-resolvers.ts'
import type { LocalNames } from './dns/dns-answer.ts'
import type { DnsServer } from './dns/dns-server.ts'
import type { HostResolver } from './dns/host-resolver.ts'
import type { SocketHolder } from './dns/socket-holder.ts'
import { checkEndpoint } from './endpoint-checks.ts'
import type { KnownNetworks } from './known-networks.ts'
import { withLinkNames } from './link-names.ts'
import type { EndpointRecord, SandboxRecord } from './network-records.ts'
import type { NetworkRegistry } from './network-registry.ts'
import { networkRefs } from './overlay/attachable-endpoints.ts'
import { withUplink } from './overlay/choose-uplink.ts'
import { IngressReplies } from './overlay/ingress-replies.ts'
import type { OverlayNetwork } from './overlay/overlay-network.ts'
import type { Overlays } from './overlay/overlays.ts'
import { Uplinks, type UplinkState } from './overlay/uplinks.ts'
import { removeLeftovers } from './remove-leftovers.ts'
import { SandboxSettings } from './sandbox-settings.ts'
import type { Joining, Sandboxes } from './sandboxes.ts'

export interface AttachmentParts {
  readonly kernel: NetworkKernel
  readonly registry: NetworkRegistry
  readonly overlays: Overlays
  readonly known: KnownNetworks
  readonly sandboxes: Sandboxes
  readonly publisher: PortPublisher
  readonly firewall: HostFirewall
  readonly dns: DnsServer
  readonly holder?: SocketHolder | undefined
  readonly logger: Logger
  readonly netnsFolder: string
  /** Reads the host's resolv.conf on each call: it may change. */
  readonly hostResolver: () => HostResolver
  /** Text of the host's /etc/hosts, for containers in its namespace. */
  readonly hostHosts: () => string
  /** Addresses for "host-gateway"; empty: the default bridge's. */
  readonly hostGateways: readonly string[]
}

/** What a container's namespace should contain, for comparison with the kernel. */
export interface ContainerState {
  readonly netns: string
  /** nftables rules of the resolver; undefined if there are none. */
  readonly resolver: string | undefined
  /** nftables rules of the ingress network; undefined if there are none. Built on demand: they list every node. */
  readonly replies: () => string | undefined
  readonly uplink: UplinkState | undefined
  readonly names: LocalNames
}

/**
 * Attaches containers to networks and detaches them. The caller serializes all changes except detach(), which may run
 * at any time.
 */
export class ContainerAttachments implements AsyncDisposable {
  readonly #parts: AttachmentParts
  readonly #resolvers: ContainerResolvers
  readonly #replies: IngressReplies
  readonly #uplinks: Uplinks
  readonly #settings: SandboxSettings
  /** MTU that the containers on an overlay have. */
  readonly #mtus = new WeakMap<OverlayNetwork, number>()

  constructor(parts: AttachmentParts) {
    this.#parts = parts
    this.#replies = new IngressReplies(parts)
    this.#uplinks = new Uplinks(parts)
    this.#resolvers = new ContainerResolvers({
      ...parts,
      isInternal: id => this.#network(id)?.isInternal === true,
    })
    this.#settings = new SandboxSettings({ ...parts, resolvers: this.#resolvers })
  }

  members(networkId: string): ReturnType<Sandboxes['members']> {
    return this.#parts.sandboxes.members(networkId)
  }
  has(containerId: string): boolean {
    return this.#parts.sandboxes.get(containerId) !== undefined
  }
  hasOpenedTcp(containerId: string): boolean {
    const record = this.#parts.sandboxes.get(containerId)
    return record === undefined || this.#parts.kernel.netns.tcpOpens(record.netnsPath) > 0
  }
  /** Resolves when the interfaces of detached containers are gone: all, or those of one network or container. */
  async departed(id?: string): Promise<void> {
    await this.#parts.sandboxes.departed(id)
  }
  endpoints(containerId: string): readonly EndpointRecord[] {
    return (this.#parts.sandboxes.get(containerId)?.endpoints ?? []).filter(endpoint => !endpoint.isHidden)
  }

  /** Ids of the running containers that have a link to this one. */
  linkedTo(containerId: string): readonly string[] {
    const all = this.#parts.sandboxes.all()
    return all
      .filter(({ container }) => linksOf(container, all).some(({ target }) => target.id === containerId))
      .map(({ container }) => container.id)
  }

  /** The present settings of a running container; undefined without a namespace of its own. */
  settingsOf(containerId: string): ContainerSandbox | undefined {
    const record = this.#parts.sandboxes.get(containerId)
    return record === undefined ? undefined : this.#settings.ofSandbox(record)
  }

  state(containerId: string): ContainerState | undefined {
    const record = this.#parts.sandboxes.get(containerId)
    if (record === undefined) return undefined
    return {
      netns: record.netnsPath,
      resolver: this.#resolvers.rules(record),
      replies: () => this.#replies.rules(record),
      uplink: this.#uplinks.state(record),
      names: this.#resolvers.names(containerId),
    }
  }

  rename(containerId: string, name: string): void {
    this.#resolvers.invalidate(this.#parts.sandboxes.rename(containerId, name)?.endpoints ?? [])
  }

  /** To be called after the table of an overlay changed. */
  async tableChanged(networkId: string): Promise<void> {
    this.#resolvers.invalidate([{ networkId }])
    const network = this.#parts.overlays.get(networkId)
    if (network === undefined) return
    this.#adjust(network)
    if (network.table.ingress)
      for (const { container } of this.members(networkId)) await this.#changeReplies(container.id)
  }

  /** Updates the interfaces of running containers: once after the daemon's start, and when the MTU has changed. */
  #adjust(network: OverlayNetwork): void {
    if (this.#mtus.get(network) === network.mtu) return
    this.#mtus.set(network, network.mtu)
    for (const { container, endpoint } of this.members(network.id)) {
      try {
        network.adjust(this.#parts.sandboxes.get(container.id)?.netnsPath ?? '', endpoint)
      } catch (err) {
        this.#parts.logger.warn('failed to update the interface of a container', { container: container.id, err })
      }
    }
  }

  async #updateLinks(): Promise<void> {
    const { registry, firewall, sandboxes } = this.#parts
    if (registry.byName('bridge')?.bridge?.icc === false) await firewall.setLinks(linkedPorts(sandboxes.all()))
  }

  /** @throws `no-such-network` (not-found), `invalid-network-mode`, `invalid-port` */
  validate(container: NetworkedContainer): void {
    const { portLabels = {}, mode } = container
    if (!isPlain(container) && mode !== 'none') refusePortSources(portLabels, `the network ${mode}`)
    checkPorts(container)
    const direct = isPlain(container) ? this.#joinings(container).find(isDirect) : undefined
    if (direct !== undefined)
      refusePortSources(portLabels, `the ${direct.network.driver} network ${direct.network.name}`)
  }

  async attach(container: NetworkedContainer, userns?: UserNamespace): Promise<ContainerSandbox> {
    if (container.mode === 'host') return this.#settings.ofHost(container)
    if (container.mode.startsWith('container:')) return this.#settings.ofShared(container)
    await this.detach(container.id)
    const joinings = container.mode === 'none' ? [] : await this.#withGateway(this.#joinings(container))
    const created = await this.#parts.sandboxes.create(container, await this.#layOut(container, joinings), userns)
    this.#resolvers.invalidate(created.endpoints)
    try {
      const record = this.#resolvers.asksByHost(created) ? this.#parts.sandboxes.askByHost(created) : created
      await this.#uplinks.open(record)
      await this.#resolvers.open(record, false)
      await this.#replies.open(record, false)
      await this.#updateLinks()
      return this.#settings.ofSandbox(record)
    } catch (error) {
      await this.detach(container.id)
      throw error
    }
  }

  /** Chooses the container's way out, and names its interfaces. */
  async #layOut(container: NetworkedContainer, joinings: readonly Joining[]): Promise<readonly Joining[]> {
    const { overlays, logger } = this.#parts
    const isIngress = (id: string): boolean => overlays.get(id)?.table.ingress === true
    const { composeLinks } = container
    if (composeLinks?.hasOneAddress !== true) return withLinkNames(joinings, container, isIngress)
    const routed = withUplink(joinings)
    if (routed === undefined) {
      logger.warn("a network's subnet overlaps docker_gwbridge, so eth0 is only the way out", {
        container: container.name,
      })
      return withLinkNames(joinings, { composeLinks: { ...composeLinks, hasOneAddress: false } }, isIngress)
    }
    const overlay = overlays.get(routed.find(({ leadsOut }) => leadsOut)?.network.id ?? '')
    if (overlay !== undefined) await this.#uplinks.guard(overlay)
    return withLinkNames(routed, container, isIngress)
  }

  /** Resolves when the container's ports and names are free; departed() waits for its interfaces. */
  async detach(containerId: string): Promise<void> {
    const record = this.#parts.sandboxes.get(containerId)
    if (record === undefined) return
    this.#resolvers.close(record)
    this.#replies.forget(record)
    await Promise.all([this.#parts.sandboxes.remove(containerId, id => this.#network(id)), this.#uplinks.close(record)])
    this.#resolvers.invalidate(record.endpoints)
    await this.#updateLinks()
  }

  /** Connects a running container to one more network. */
  async connect(
    container: NetworkedContainer,
    networkId: string,
    settings: EndpointSettings,
  ): Promise<ContainerSandbox> {
    const network = this.#network(networkId)
    const record = this.#parts.sandboxes.get(container.id)
    if (network === undefined || record === undefined)
      throw new ShoalError(
        'failed-precondition',
        'no-sandbox',
        `container ${container.name} has no network namespace of its own`,
      )
    const known = this.#parts.registry.byId(networkId)
    if (known !== undefined) checkEndpoint(known, settings)
    const current = { ...record, container }
    const joined = await this.#parts.sandboxes.join(
      current,
      { network, settings, isHidden: false },
      this.#networksOf(current, network),
    )
    return await this.#changed(await this.#joinGateway(joined), networkId)
  }

  /** Connects a running container to the gateway bridge, if it needs that. */
  async #joinGateway(record: SandboxRecord): Promise<SandboxRecord> {
    const joinings = await this.#withGateway(record.endpoints.map(endpoint => this.#joiningOf(endpoint)))
    const gateway = joinings[record.endpoints.length]
    if (gateway === undefined) return record
    return await this.#parts.sandboxes.join(record, gateway, this.#networksOf(record, gateway.network))
  }

  /** After a container has left the overlay that led out, it gets Docker's interface on the gateway bridge. */
  async #replaceUplink(record: SandboxRecord): Promise<SandboxRecord> {
    const isOn = (id: string): boolean => record.endpoints.some(({ networkId }) => networkId === id)
    if (record.endpoints.every(({ uplinkOf }) => uplinkOf === undefined || isOn(uplinkOf))) return record
    let left = record
    for (const endpoint of record.endpoints.filter(({ isHidden }) => isHidden))
      left = await this.#parts.sandboxes.leave(
        left,
        endpoint,
        this.#joiningOf(endpoint).network,
        this.#networksOf(left),
      )
    return await this.#joinGateway(left)
  }

  /** Disconnects a running container from a network. */
  async disconnect(container: NetworkedContainer, networkId: string): Promise<ContainerSandbox> {
    const record = this.#parts.sandboxes.get(container.id)
    const endpoint = record?.endpoints.find(each => each.networkId === networkId)
    const network = this.#network(networkId)
    if (record === undefined || endpoint === undefined || network === undefined)
      throw new ShoalError(
        'permission-denied',
        'not-connected',
        `container ${container.name} is not connected to network ${networkId}`,
      )
    const left = await this.#parts.sandboxes.leave(
      { ...record, container },
      endpoint,
      network,
      this.#networksOf(record),
    )
    await this.#replies.closeUnused(record, left)
    if (endpoint.outerMtu !== undefined) await this.#uplinks.close(record)
    return await this.#changed(await this.#replaceUplink(left), networkId)
  }

  /** Completes a disconnect that a crash interrupted after the endpoint was removed. */
  async finishDisconnect(container: NetworkedContainer, networkId: string): Promise<ContainerSandbox> {
    const record = this.#parts.sandboxes.get(container.id)
    if (record === undefined)
      throw new ShoalError(
        'failed-precondition',
        'no-sandbox',
        `container ${container.name} has no network namespace of its own`,
      )
    const left = await this.#parts.sandboxes.followWayOut({ ...record, container }, this.#networksOf(record))
    return await this.#changed(await this.#replaceUplink(left), networkId)
  }

  /**
   * Takes over the sandboxes of running containers after a restart of the daemon and removes all others, except those
   * of `leftAlone`.
   * @returns ids of removed containers that were on an overlay
   */
  async restore(running: readonly NetworkedContainer[], leftAlone: ReadonlySet<string>): Promise<readonly string[]> {
    const names = new Map(running.map(container => [container.id, container.name]))
    const kept = this.#parts.sandboxes.all().filter(record => leftAlone.has(record.container.id))
    for (const { container } of kept) names.set(container.id, container.name)
    const gone: string[] = []
    for (const record of this.#parts.sandboxes.all()) {
      const name = names.get(record.container.id)
      if (name !== undefined && this.#parts.kernel.netns.exists(record.netnsPath)) {
        // A crash may have interrupted a rename between the container's record and this one.
        await this.#adopt(
          name === record.container.name ? record : (this.#parts.sandboxes.rename(record.container.id, name) ?? record),
        )
      } else {
        if (record.endpoints.some(endpoint => endpoint.driver === 'overlay')) gone.push(record.container.id)
        await this.detach(record.container.id)
      }
    }
    this.#resolvers.endTakeover()
    for (const network of this.#parts.overlays.all()) this.#adjust(network)
    await this.#updateLinks()
    await this.departed()
    await removeLeftovers(this.#parts)
    return gone
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resolvers[Symbol.asyncDispose]()
    this.#parts.publisher.releaseAll()
  }

  async #adopt(record: SandboxRecord): Promise<void> {
    for (const endpoint of record.endpoints) this.#network(endpoint.networkId)?.addresses.claim(endpoint)
    this.#parts.sandboxes.adopt(record)
    try {
      await this.#resolvers.open(record, true)
      await this.#replies.open(record, true)
      await this.#uplinks.open(record)
    } catch (err) {
      this.#parts.logger.error('the network of a container could not be taken over after the restart', {
        container: record.container.id,
        err,
      })
    }
  }

  async #changed(record: SandboxRecord, networkId: string): Promise<ContainerSandbox> {
    this.#resolvers.invalidate([{ networkId }])
    await this.#resolvers.open(record, false)
    await this.#uplinks.open(record)
    await this.#changeReplies(record.container.id)
    await this.#updateLinks()
    return this.#settings.ofSandbox(record)
  }

  async #changeReplies(containerId: string): Promise<void> {
    const record = this.#parts.sandboxes.get(containerId)
    if (record !== undefined) await this.#replies.change(record)
  }

  /** The networks a container asks for: the one of its mode first, the others by name. */
  #joinings(container: NetworkedContainer): readonly Joining[] {
    const byNetwork = new Map<string, Joining>()
    const add = (ref: string, settings: EndpointSettings): void => {
      const network = this.#resolve(ref)
      const record = this.#parts.registry.byId(network.id)
      if (record !== undefined) checkEndpoint(record, settings)
      const known = byNetwork.get(network.id)
      byNetwork.set(network.id, { network, settings: { ...known?.settings, ...settings }, isHidden: false })
    }
    for (const ref of networkRefs(container)) add(ref, container.endpoints[ref] ?? {})
    return [...byNetwork.values()]
  }

  /**
   * Adds the gateway bridge if no other network of the container reaches external addresses and at least one overlay is
   * not internal.
   */
  async #withGateway(joinings: readonly Joining[]): Promise<readonly Joining[]> {
    const needsGateway =
      joinings.every(({ network }) => !network.hasWayOut) &&
      joinings.some(({ network }) => network.driver === 'overlay' && !network.isInternal)
    return needsGateway ? [...joinings, await this.#gatewayFor(joinings)] : joinings
  }

  async #gatewayFor(joinings: readonly Joining[]): Promise<Joining> {
    const hasIpv6 = joinings.some(({ network }) => this.#parts.overlays.get(network.id)?.has(6) === true)
    const network = await this.#parts.registry.gatewayBridge({ hasIpv6 })
    return {
      network,
      settings: {},
      isHidden: true,
      onlyFamily: this.#parts.registry.byId(network.id)?.isIpv6ForProxy === true ? 4 : undefined,
    }
  }

  #resolve(ref: string): AttachableNetwork {
    const found = this.#parts.known.get(ref)
    const network = found.kind === 'overlay' ? found.network : this.#parts.registry.network(found.id)
    if (network !== undefined) return network
    if (found.kind === 'local') checkEndpoint(found.record, {})
    throw new ShoalError(
      'invalid-argument',
      'invalid-network-mode',
      `container cannot be connected to network ${ref} together with other networks`,
    )
  }

  #network(id: string): AttachableNetwork | undefined {
    return this.#parts.overlays.get(id) ?? this.#parts.registry.network(id)
  }
  #networksOf(record: SandboxRecord, ...more: readonly AttachableNetwork[]): readonly AttachableNetwork[] {
    return [...record.endpoints.flatMap(endpoint => this.#network(endpoint.networkId) ?? []), ...more]
  }
  #joiningOf(endpoint: EndpointRecord): Joining {
    const network = this.#network(endpoint.networkId)
    if (network === undefined)
      throw new ShoalError('not-found', 'no-such-network', `network ${endpoint.networkName} not found`)
    return { network, settings: {}, isHidden: endpoint.isHidden }
  }
}

function isPlain(container: NetworkedContainer): boolean {
  return container.mode !== 'host' && container.mode !== 'none' && !container.mode.startsWith('container:')
}

/** Whether the container gets an address on a link of the host. */
function isDirect({ network }: Joining): boolean {
  return network.driver === 'macvlan' || network.driver === 'ipvlan'
}
