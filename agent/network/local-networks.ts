import type { EndpointSettings, Network, NetworkCreateRequest } from '../../src/api/engine/engine-json.ts'
import type { NetworkExamination, NetworkExaminationRequest } from '../../src/api/engine/network-examination.ts'
import type { HostEncryption, OverlayTable } from '../../src/api/engine/overlay.ts'
import type { HostSubnets } from '../../src/base/address-pool.ts'
import type { PortConflict, TakenPort } from '../../src/api/engine/port-check.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { Mutex } from '../../src/base/async/mutex.ts'
import type { UserNamespace } from '../kernel/netns.ts'
import { AttachableEndpoints, modeNetwork, networkRefs } from './overlay/attachable-endpoints.ts'
import type { ContainerAttachments } from './container-attachments.ts'
import { ContainerConnections } from './container-connections.ts'
import type {
  ConnectableContainers,
  ContainerNetworks,
  ContainerSandbox,
  NetworkedContainer,
} from './container-networks.ts'
import type { NetworkExaminer } from './doctor/network-examiner.ts'
import type { HostFirewall } from './bridge/host-firewall.ts'
import type { HostListeners } from './bridge/host-listeners.ts'
import { refuseAddresses } from './endpoint-checks.ts'
import type { ContainerAddresses } from './overlay/ended-tasks.ts'
import type { IngressGateway } from './overlay/ingress-gateway.ts'
import type { KnownNetwork, KnownNetworks } from './known-networks.ts'
import type { EmitNetworkEvent, Networks } from './networks.ts'
import { matchesList, matchesPrune } from './network-filters.ts'
import { networkJson, overlayJson, servicesJson } from './network-json.ts'
import type { NetworkRegistry } from './network-registry.ts'
import { isPredefined } from './network-request.ts'
import { OwnNetworks } from './own-networks.ts'
import type { OverlayAttachments } from './overlay/overlay-attachments.ts'
import type { Overlays } from './overlay/overlays.ts'
import { WantedNetworks } from './wanted-networks.ts'
import type { Filters } from '../../src/api/engine/filters.ts'

export interface LocalNetworksParts {
  readonly registry: NetworkRegistry
  readonly overlays: Overlays
  readonly known: KnownNetworks
  readonly attachments: ContainerAttachments
  readonly ingress: IngressGateway
  readonly firewall: HostFirewall
  readonly listeners: HostListeners
  readonly examiner: NetworkExaminer
  readonly clock: Clock
  readonly logger: Logger
  readonly containers: () => ConnectableContainers
  readonly emit: EmitNetworkEvent
  readonly overlayAttachments: OverlayAttachments | undefined
}

/**
 * Networking of one host: the Engine API's networks, the cluster's overlays, and the containers' endpoints. Changes are
 * serialized, except that containers detach concurrently.
 */
export class LocalNetworks implements Networks, ContainerNetworks, AsyncDisposable {
  readonly #parts: LocalNetworksParts
  readonly #changes = new Mutex()
  readonly #endpoints: AttachableEndpoints
  readonly #connections: ContainerConnections
  readonly #own: OwnNetworks
  readonly #known: KnownNetworks
  readonly #wanted: WantedNetworks

  constructor(parts: LocalNetworksParts) {
    this.#parts = parts
    this.#own = new OwnNetworks(parts.registry)
    this.#known = parts.known
    this.#wanted = new WantedNetworks(parts.known, parts.overlayAttachments)
    this.#endpoints = new AttachableEndpoints(parts.overlayAttachments, ref => {
      const found = this.#known.exactly(ref)
      return found?.kind === 'local' && this.#own.has(found.record.id) ? 'own' : (found?.kind ?? 'unknown')
    })
    this.#connections = new ContainerConnections({
      ...parts,
      wanted: this.#wanted,
      endpoints: this.#endpoints,
      changes: this.#changes,
    })
  }

  async create(request: NetworkCreateRequest): Promise<{ readonly Id: string; readonly Warning: string }> {
    const name = request.Name ?? ''
    const record = await this.#changes.run(async () => {
      if (this.#parts.overlays.named().some(network => network.name === name))
        throw new ShoalError('conflict', 'network-exists', `network with name ${name} already exists`)
      return await this.#parts.registry.create(request)
    })
    this.#parts.emit('create', { id: record.id, name: record.name, type: record.driver })
    return { Id: record.id, Warning: '' }
  }

  async inspect(ref: string, options: { readonly verbose?: boolean } = {}): Promise<Network> {
    const found = this.#known.get(ref)
    return {
      ...this.#json(found),
      ...(options.verbose === true && found.kind === 'overlay' ? servicesJson(found.network.table) : {}),
    }
  }

  async list(filters: Filters = {}): Promise<readonly Network[]> {
    return this.#known
      .all()
      .map(found => this.#json(found))
      .filter(network => matchesList(network, filters))
  }

  async remove(ref: string): Promise<void> {
    await this.#changes.run(() => this.#removeNow(ref))
  }

  async #removeNow(ref: string): Promise<void> {
    const found = this.#known.get(ref)
    if (found.kind === 'overlay' || this.#own.has(found.record.id))
      throw new ShoalError(
        'failed-precondition',
        'overlay-network',
        `network ${found.name} belongs to the cluster; remove it on a manager`,
      )
    const { record } = found
    await this.#parts.attachments.departed(record.id)
    const [member] = this.#parts.attachments.members(record.id)
    if (member !== undefined && !isPredefined(record.name))
      throw inUse(record.name, member.container.name, member.endpoint.id)
    if (this.#parts.ingress.isUsing(record.id)) throw inUse(record.name, 'ingress-sbox', record.id)
    await this.#parts.registry.remove(record)
    this.#parts.emit('destroy', { id: record.id, name: record.name, type: record.driver })
  }

  async connect(ref: string, containerRef: string, settings?: EndpointSettings): Promise<void> {
    await this.#connections.connect(ref, containerRef, settings)
  }

  async disconnect(ref: string, containerRef: string, force: boolean): Promise<void> {
    await this.#connections.disconnect(ref, containerRef, force)
  }

  async prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (name: string) => void,
  ): Promise<{ readonly NetworksDeleted: readonly string[] }> {
    return await this.#changes.run(async () => {
      const nowMs = this.#parts.clock.nowMs()
      const unused = this.#parts.registry
        .records()
        .filter(
          record =>
            !isPredefined(record.name) &&
            // Docker keeps these too: networks may be created from them later.
            record.configOnly !== true &&
            !this.#own.has(record.id) &&
            this.#parts.attachments.members(record.id).length === 0 &&
            !this.#parts.ingress.isUsing(record.id),
        )
        .filter(record => matchesPrune(networkJson(record, []), filters, nowMs))
      const removed: string[] = []
      for (const record of unused) {
        if (signal?.aborted === true) break
        await this.#removeNow(record.id)
        removed.push(record.name)
        onDeleted?.(record.name)
      }
      return { NetworksDeleted: removed }
    })
  }

  async applyOverlay(table: OverlayTable): Promise<void> {
    await this.#changes.run(async () => {
      if (table.driver !== undefined) {
        const made = await this.#own.apply(table)
        if (made !== undefined) this.#parts.emit('create', { id: made.id, name: made.name, type: made.driver })
        return
      }
      await this.#parts.overlays.apply(table)
      await this.#parts.attachments.tableChanged(table.networkId)
    })
  }

  async removeOverlay(networkId: string): Promise<void> {
    await this.#changes.run(async () => {
      this.#parts.overlays.leave(networkId)
      await this.#parts.attachments.departed(networkId)
      const [member] = this.#parts.attachments.members(networkId)
      if (member !== undefined) {
        const { code, message } = inUse(member.endpoint.networkName, member.container.name, member.endpoint.id)
        throw new ShoalError('conflict', code, message)
      }
      const own = await this.#own.remove(networkId)
      if (own !== undefined) this.#parts.emit('destroy', { id: own.id, name: own.name, type: own.driver })
      else await this.#parts.overlays.remove(networkId)
    })
  }

  overlayRevisions(): ReadonlyMap<string, number> {
    return new Map([
      ...this.#parts.overlays.all().map(({ id, table }) => [id, table.revision] as const),
      ...this.#own.revisions(),
    ])
  }

  async repairHost(): Promise<void> {
    await this.#changes.run(async () => {
      await this.#parts.firewall.restoreForwarding()
      await this.#parts.ingress.refresh()
    })
  }

  hostProblem(): string | undefined {
    return this.#parts.firewall.problem()
  }

  encryption(): HostEncryption {
    return this.#parts.overlays.encryption()
  }

  hostSubnets(): HostSubnets {
    return this.#parts.registry.hostSubnets()
  }

  pathMtu(): number | undefined {
    return this.#parts.overlays.pathMtu()
  }

  async probeHost(nodeId?: string): Promise<boolean | undefined> {
    return this.#parts.overlays.probeHost(nodeId)
  }

  warnings(): readonly string[] {
    return [...this.#parts.firewall.warnings(), ...this.#parts.firewall.notes(), ...this.#parts.ingress.warnings()]
  }

  async hiddenPrograms(): Promise<readonly PortConflict[]> {
    return await this.#parts.listeners.conflicts(this.#parts.ingress.takenPorts())
  }

  async portConflicts(ports: readonly TakenPort[]): Promise<readonly PortConflict[]> {
    return await this.#parts.listeners.conflicts(ports.filter(port => this.#parts.ingress.wouldTake(port)))
  }

  async examine(request: NetworkExaminationRequest, signal: AbortSignal): Promise<NetworkExamination> {
    return await this.#parts.examiner.examine(request, work => this.#changes.run(work), signal)
  }

  async attach(container: NetworkedContainer, userns?: UserNamespace): Promise<ContainerSandbox> {
    const complete = await this.#endpoints.complete(await this.#wanted.named(this.#withoutDefault(container)))
    const sandbox = await this.#attachNow(complete, userns)
    for (const { networkId, networkName, driver } of this.#parts.attachments.endpoints(container.id)) {
      this.#parts.emit('connect', { id: networkId, name: networkName, type: driver, container: container.id })
    }
    // Not awaited: such a container may be busy with a stop, or wait for this one.
    for (const id of this.#parts.attachments.linkedTo(container.id))
      this.#connections.renewLinks(id).catch((err: unknown) => {
        this.#parts.logger.warn('failed to update the hosts file of a linked container', { container: id, err })
      })
    return sandbox
  }

  async #attachNow(container: NetworkedContainer, userns: UserNamespace | undefined): Promise<ContainerSandbox> {
    try {
      return await this.#changes.run(async () => {
        const sandbox = await this.#parts.attachments.attach(container, userns)
        await this.#updateTasks('resume', this.#parts.attachments.endpoints(container.id))
        return sandbox
      })
    } catch (error) {
      await this.#endpoints.release(container.id)
      throw error
    }
  }

  async detach(containerId: string): Promise<void> {
    const endpoints = this.#parts.attachments.endpoints(containerId)
    const left = endpoints.filter(endpoint => this.#parts.overlays.isServing(endpoint.networkId, endpoint))
    // After an orderly stop no load balancer has the endpoint any more, so this waits only after a crash.
    if (left.length > 0) await this.#changes.run(() => this.#updateTasks('end', left))
    // Outside the mutex, so that many containers detach in parallel (D-380).
    await this.#parts.attachments.detach(containerId)
    // Managers give the addresses of overlays to other hosts as soon as they are released.
    if (endpoints.some(({ driver }) => driver === 'overlay')) await this.#parts.attachments.departed(containerId)
    if (endpoints.length > 0) await this.#endpoints.release(containerId)
    for (const { networkId, networkName, driver } of endpoints)
      this.#parts.emit('disconnect', { id: networkId, name: networkName, type: driver, container: containerId })
  }

  hasOpenedTcp(containerId: string): boolean {
    return this.#parts.attachments.hasOpenedTcp(containerId)
  }

  async departed(): Promise<void> {
    await this.#parts.attachments.departed()
  }

  async #endStoppedTasks(): Promise<void> {
    const { overlays, attachments } = this.#parts
    for (const network of overlays.all()) {
      const running = attachments.members(network.id).map(({ endpoint }) => endpoint)
      const ended = overlays.stoppedTasks(network, running).map(addresses => ({ ...addresses, networkId: network.id }))
      await this.#updateTasks('end', ended)
    }
  }

  async #updateTasks(
    change: 'end' | 'resume',
    endpoints: readonly (ContainerAddresses & { readonly networkId: string })[],
  ): Promise<void> {
    const { overlays, attachments } = this.#parts
    for (const endpoint of endpoints)
      if (await overlays.updateTask(change, endpoint.networkId, endpoint))
        await attachments.tableChanged(endpoint.networkId)
  }

  async rename(containerId: string, name: string): Promise<void> {
    await this.#changes.run(async () => this.#parts.attachments.rename(containerId, name))
  }

  async choose(container: NetworkedContainer): Promise<NetworkedContainer> {
    if (container.mode === 'none' || container.mode === 'host')
      refuseAddresses(container.endpoints[container.mode] ?? {})
    const chosen = await this.#wanted.choose(this.#withoutDefault(container))
    // Overlays that this host does not have yet are checked by the managers when the container starts.
    const here = networkRefs(chosen).filter(ref => this.#known.exactly(ref) !== undefined)
    this.#parts.attachments.validate({
      ...chosen,
      hasLeftMode: true,
      endpoints: Object.fromEntries(here.map(ref => [ref, chosen.endpoints[ref] ?? {}])),
    })
    return chosen
  }

  /** Without a default bridge (`bridge: none`) a container that names no network gets only a loopback interface. */
  #withoutDefault(container: NetworkedContainer): NetworkedContainer {
    if (modeNetwork(container) !== 'bridge' || this.#known.exactly('bridge') !== undefined) return container
    return {
      ...container,
      hasLeftMode: true,
      endpoints: Object.fromEntries(Object.entries(container.endpoints).filter(([ref]) => ref !== 'bridge')),
    }
  }

  async restore(
    running: readonly { readonly container: NetworkedContainer; readonly sandbox: ContainerSandbox }[],
    leftAlone: ReadonlySet<string>,
  ): Promise<void> {
    const gone = await this.#changes.run(() =>
      this.#parts.attachments.restore(
        running.map(each => each.container),
        leftAlone,
      ),
    )
    for (const containerId of gone) await this.#endpoints.release(containerId)
    await this.#changes.run(() => this.#endStoppedTasks())
    for (const { container } of running) await this.#connections.repair(container)
  }

  async takeDown(): Promise<void> {
    await this.#changes.run(async () => {
      const { attachments, overlays, registry } = this.#parts
      await attachments.departed()
      for (const { id } of overlays.all()) await overlays.remove(id)
      await registry.takeDown()
    })
  }

  /** Stops the resolvers and releases the process's sockets; containers keep their networks. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#parts.firewall[Symbol.dispose]()
    await this.#parts.overlays[Symbol.asyncDispose]()
    await this.#changes.run(() => this.#parts.attachments[Symbol.asyncDispose]())
  }

  #json(found: KnownNetwork): Network {
    const { id } = found
    const members = this.#parts.attachments.members(id)
    return found.kind === 'local'
      ? networkJson(found.record, members)
      : overlayJson(found.network.table, this.#parts.overlays.createdAt(id), members)
  }
}

function inUse(name: string, container: string, endpoint: string): ShoalError {
  return new ShoalError(
    'permission-denied',
    'network-in-use',
    `error while removing network: network ${name} has active endpoints (name:"${container}" ` +
      `id:"${endpoint.slice(0, 12)}")`,
  )
}
