import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { isExact, stableReference, type Identified } from '../../src/base/find-by-reference.ts'
import { KeyedMutex } from '../../src/base/async/keyed-mutex.ts'
import type { Mutex } from '../../src/base/async/mutex.ts'
import type { ContainerAttachments } from './container-attachments.ts'
import type { ConnectableContainers, ContainerSandbox, NetworkedContainer } from './container-networks.ts'
import { checkEndpoint } from './endpoint-checks.ts'
import type { KnownNetworks } from './known-networks.ts'
import type { EmitNetworkEvent } from './networks.ts'
import { modeNetwork, networkRefs, type AttachableEndpoints } from './overlay/attachable-endpoints.ts'
import type { WantedNetworks } from './wanted-networks.ts'

export interface ContainerConnectionsDeps {
  readonly known: KnownNetworks
  /** Resolves network names and ids, including those of overlays that are not on this host yet. */
  readonly wanted: WantedNetworks
  readonly endpoints: AttachableEndpoints
  readonly attachments: ContainerAttachments
  readonly containers: () => ConnectableContainers
  /** Held while the kernel's networks change. */
  readonly changes: Mutex
  readonly emit: EmitNetworkEvent
}

/** `docker network connect` and `disconnect`, and the repair of those that a crash interrupted. */
export class ContainerConnections {
  readonly #deps: ContainerConnectionsDeps
  /** One lock per container, so that two changes cannot read and write its list of endpoints concurrently. */
  readonly #containerLocks = new KeyedMutex()

  constructor(deps: ContainerConnectionsDeps) {
    this.#deps = deps
  }

  async connect(ref: string, containerRef: string, settings: EndpointSettings = {}): Promise<void> {
    if (containerRef === '')
      throw new ShoalError('invalid-argument', 'no-such-container', 'invalid name or ID supplied: ""')
    const {
      container: { id },
    } = await this.#deps.containers().find(containerRef)
    await this.#containerLocks.run(id, () => this.#connectLocked(ref, id, settings))
  }

  /** @param force disconnects an endpoint whose container no longer exists, too */
  async disconnect(ref: string, containerRef: string, force: boolean): Promise<void> {
    const found = await this.#deps.wanted.find(ref)
    const network = this.#deps.known.exactly(found.id) ?? { ...found, type: 'overlay' }
    const {
      container: { id },
    } = await this.#findContainerToDisconnect(network.id, containerRef, force)
    await this.#containerLocks.run(id, () => this.#disconnectLocked(network, id, force))
  }

  /** Writes a running container's hosts file again, after a container that it links to has got a new address. */
  async renewLinks(containerId: string): Promise<void> {
    await this.#containerLocks.run(containerId, async () => {
      const { container } = await this.#deps.containers().find(containerId)
      const sandbox = this.#deps.attachments.settingsOf(containerId)
      await this.#deps.containers().endpointsChanged(containerId, container, sandbox)
    })
  }

  /**
   * Repairs a running container after a connect or disconnect that a crash interrupted. It stays on a local network
   * only if its record lists the network and it has an endpoint there. If only one of the two exists, that is removed.
   */
  async repair(container: NetworkedContainer): Promise<void> {
    const { attachments, changes, known } = this.#deps
    const wanted = networkRefs(container).flatMap(ref => {
      const found = known.find(ref)
      return found?.kind === 'local' ? [found] : []
    })
    const actual = attachments.endpoints(container.id).filter(endpoint => endpoint.driver !== 'overlay')
    // A network whose record is damaged is unknown, but its containers keep it.
    if (!attachments.has(container.id) || actual.some(endpoint => known.find(endpoint.networkId) === undefined)) return
    for (const { networkId } of actual.filter(endpoint => !wanted.some(network => network.id === endpoint.networkId))) {
      const sandbox = await changes.run(() => attachments.disconnect(container, networkId))
      await this.#deps.containers().endpointsChanged(container.id, container, sandbox)
    }
    for (const network of wanted.filter(each => !actual.some(endpoint => endpoint.networkId === each.id))) {
      const disconnected = this.#withoutNetwork(container, network)
      const sandbox = await changes.run(() => attachments.finishDisconnect(disconnected, network.id))
      await this.#deps.containers().endpointsChanged(container.id, disconnected, sandbox)
    }
  }

  async #connectLocked(ref: string, containerId: string, settings: EndpointSettings): Promise<void> {
    const { container, isRunning } = await this.#deps.containers().find(containerId)
    const found = await this.#deps.wanted.find(ref)
    checkConnectable(container, found)
    if (!isRunning) {
      const endpoints = this.#withEndpoint(container, found, settings)
      await this.#deps.containers().endpointsChanged(container.id, { ...container, endpoints }, undefined)
      return
    }
    this.#checkNotConnected(container, found)
    const complete = await this.#deps.endpoints.completeOne(container, stableReference(ref, found), settings)
    const network = this.#deps.known.get(found.id)
    const connected = { ...container, endpoints: { ...this.#endpointsOf(container), [network.name]: settings } }
    const sandbox = await this.#join(connected, network.id, complete)
    await this.#deps.containers().endpointsChanged(container.id, connected, sandbox)
    this.#deps.emit('connect', { ...network, container: container.id })
  }

  async #join(container: NetworkedContainer, networkId: string, settings: EndpointSettings): Promise<ContainerSandbox> {
    const { attachments, changes, endpoints } = this.#deps
    try {
      return await changes.run(() => attachments.connect(container, networkId, settings))
    } catch (error) {
      await endpoints.release(container.id, networkId)
      throw error
    }
  }

  async #disconnectLocked(
    network: { readonly id: string; readonly name: string; readonly type: string },
    containerId: string,
    force: boolean,
  ): Promise<void> {
    const { attachments, changes } = this.#deps
    const { container, isRunning } = await this.#findContainerToDisconnect(network.id, containerId, force)
    if (container.mode === 'host')
      throw new ShoalError(
        'invalid-argument',
        'host-network',
        'cannot disconnect container from host network - container was created in host network mode',
      )
    const disconnected = this.#withoutNetwork(container, network)
    const isMember = this.#isMember(container, network)
    if (
      !isMember &&
      disconnected.hasLeftMode === (container.hasLeftMode === true) &&
      Object.keys(disconnected.endpoints).length === Object.keys(container.endpoints).length
    ) {
      throw new ShoalError(
        'permission-denied',
        'not-connected',
        `container ${container.id} is not connected to network ${network.name}`,
      )
    }
    const sandbox =
      isRunning && isMember ? await changes.run(() => attachments.disconnect(disconnected, network.id)) : undefined
    await this.#deps.endpoints.release(container.id, network.id)
    await this.#deps.containers().endpointsChanged(container.id, disconnected, sandbox)
    if (isRunning) this.#deps.emit('disconnect', { ...network, container: container.id })
  }

  /** A stopped container's endpoints, plus one on `network`. If it already has one there, the settings are merged. */
  #withEndpoint(
    container: NetworkedContainer,
    network: Identified,
    settings: EndpointSettings,
  ): NetworkedContainer['endpoints'] {
    const known = this.#deps.known.exactly(network.id)
    if (known?.kind === 'local') checkEndpoint(known.record, settings)
    const endpoints = this.#endpointsOf(container)
    const key = Object.keys(endpoints).find(ref => isExact(ref, network)) ?? network.name
    return { ...endpoints, [key]: { ...endpoints[key], ...withoutEmpty(settings) } }
  }

  /** Endpoints of a container, including the one that only its network mode names. */
  #endpointsOf(container: NetworkedContainer): NetworkedContainer['endpoints'] {
    const ofMode = this.#networkOfMode(container)
    return ofMode === undefined || Object.keys(container.endpoints).some(ref => isExact(ref, ofMode))
      ? container.endpoints
      : { [modeNetwork(container)]: {}, ...container.endpoints }
  }

  /**
   * The container as it is after leaving the network. `hasLeftMode`: it has left the network that its NetworkMode
   * names.
   */
  #withoutNetwork(container: NetworkedContainer, network: Identified): NetworkedContainer {
    const endpoints = Object.fromEntries(Object.entries(container.endpoints).filter(([ref]) => !isExact(ref, network)))
    return {
      ...container,
      endpoints,
      hasLeftMode: container.hasLeftMode === true || this.#networkOfMode(container)?.id === network.id,
    }
  }

  #networkOfMode(container: NetworkedContainer): Identified | undefined {
    return container.hasLeftMode === true ? undefined : this.#deps.known.find(modeNetwork(container))
  }

  #checkNotConnected(container: NetworkedContainer, network: Identified): void {
    const isWanted =
      Object.keys(container.endpoints).some(ref => isExact(ref, network)) ||
      this.#networkOfMode(container)?.id === network.id
    if (isWanted || this.#isMember(container, network)) {
      throw new ShoalError(
        'permission-denied',
        'already-connected',
        `endpoint with name ${container.name} already exists in network ${network.name}`,
      )
    }
  }

  #isMember({ id }: NetworkedContainer, network: Identified): boolean {
    return this.#deps.attachments.members(network.id).some(({ container }) => container.id === id)
  }

  async #findContainerToDisconnect(
    networkId: string,
    containerRef: string,
    force: boolean,
  ): Promise<{ readonly container: NetworkedContainer; readonly isRunning: boolean }> {
    const member = this.#deps.attachments
      .members(networkId)
      .find(({ container }) => container.id === containerRef || container.name === containerRef)
    if (force && member !== undefined) return { container: member.container, isRunning: true }
    return await this.#deps.containers().find(containerRef)
  }
}

/** Docker's clients send every field, unset ones as empty values. */
function withoutEmpty(settings: EndpointSettings): EndpointSettings {
  const isSet = (value: unknown): boolean =>
    typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value)
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => isSet(value)))
}

function checkConnectable(container: NetworkedContainer, network: Identified): void {
  if (network.name === 'host')
    throw new ShoalError(
      'invalid-argument',
      'host-network',
      'cannot connect container to host network - container must be created in host network mode',
    )
  if (container.mode === 'host' || container.mode.startsWith('container:')) {
    throw new ShoalError(
      'invalid-argument',
      'shared-namespace',
      'container sharing network namespace with another container or host cannot be connected to any other network',
    )
  }
  if (container.mode === 'none' || network.name === 'none')
    throw new ShoalError(
      'invalid-argument',
      'none-network',
      'container cannot be connected to multiple networks with one of the networks in private (none) mode',
    )
}
