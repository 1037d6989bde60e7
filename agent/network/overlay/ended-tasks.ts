import type { OverlayEndpoint, OverlayTable } from '../../../src/api/engine/overlay.ts'

/** Addresses of a container on a network; `address` is empty without IPv4. */
export type ContainerAddresses = Pick<OverlayEndpoint, 'address' | 'address6'>

/** The managers' latest table, and the tasks in it whose containers have stopped. */
interface Network {
  readonly received: OverlayTable
  readonly taskIds: ReadonlySet<string>
}

/**
 * Filters this host's stopped tasks out of its copy of each network table, until the managers send one without them.
 * Load balancing on this host then skips them even while no manager is reachable (D-931).
 */
export class EndedTasks {
  readonly #networks = new Map<string, Network>()

  /** Returns the table without stopped tasks. */
  without(received: OverlayTable): OverlayTable {
    const taskIds = this.#networks.get(received.networkId)?.taskIds
    const ended = received.endpoints.filter(({ taskId }) => taskIds?.has(taskId))
    if (taskIds === undefined || ended.length === 0) {
      this.#networks.delete(received.networkId)
      return received
    }
    this.#networks.set(received.networkId, { received, taskIds })
    const gone = new Set(ended.flatMap(({ address, address6 }) => [address, address6]))
    const serviceIds = new Set(ended.map(({ serviceId }) => serviceId))
    const isRemaining = (address: string): boolean => !gone.has(address)
    return {
      ...received,
      endpoints: received.endpoints.filter(endpoint => !ended.includes(endpoint)),
      services: received.services.map(service =>
        serviceIds.has(service.serviceId)
          ? {
              ...service,
              backends: service.backends.filter(isRemaining),
              ...(service.backends6 && { backends6: service.backends6.filter(isRemaining) }),
            }
          : service,
      ),
    }
  }

  /**
   * Records that the container at these addresses stopped.
   * @returns the table to apply, if the load balancer had the container
   */
  end(applied: OverlayTable, addresses: ContainerAddresses): OverlayTable | undefined {
    const serving = applied.endpoints.filter(endpoint => endpoint.ready && isAt(endpoint, addresses))
    if (serving.length === 0) return undefined
    const { received, taskIds } = this.#networks.get(applied.networkId) ?? { received: applied, taskIds: [] }
    this.#networks.set(applied.networkId, {
      received,
      taskIds: new Set([...taskIds, ...serving.map(each => each.taskId)]),
    })
    return this.without(received)
  }

  /**
   * Records that the container runs again, for example after `docker restart`.
   * @returns the table to apply, if the container was recorded as stopped
   */
  resume(networkId: string, addresses: ContainerAddresses): OverlayTable | undefined {
    const network = this.#networks.get(networkId)
    const resumedTaskIds =
      network?.received.endpoints.filter(endpoint => isAt(endpoint, addresses)).map(each => each.taskId) ?? []
    if (network === undefined || !resumedTaskIds.some(id => network.taskIds.has(id))) return undefined
    const taskIds = new Set([...network.taskIds].filter(id => !resumedTaskIds.includes(id)))
    this.#networks.set(networkId, { ...network, taskIds })
    return this.without(network.received)
  }

  forget(networkId: string): void {
    this.#networks.delete(networkId)
  }
}

export function isAt(endpoint: ContainerAddresses, { address, address6 = '' }: ContainerAddresses): boolean {
  return address === '' ? address6 !== '' && endpoint.address6 === address6 : endpoint.address === address
}
