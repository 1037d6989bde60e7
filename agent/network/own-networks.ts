import type { OverlayTable } from '../../src/api/engine/overlay.ts'
import { messageOf, ShoalError } from '../../src/base/errors.ts'
import type { NetworkRegistry } from './network-registry.ts'
import type { NetworkRecord } from './network-records.ts'

/**
 * Cluster networks with a local driver (bridge, macvlan, ipvlan): each host creates its own network, with its own
 * addresses, when the managers ask for it (D-925).
 */
export class OwnNetworks {
  readonly #registry: NetworkRegistry
  readonly #revisions = new Map<string, number>()

  constructor(registry: NetworkRegistry) {
    this.#registry = registry
  }

  has(networkId: string): boolean {
    return this.#registry.byId(networkId)?.isOfCluster === true
  }

  /** Applied revision, by network id. After a restart it is 0 until the next table arrives. */
  revisions(): ReadonlyMap<string, number> {
    const clusterRecords = this.#registry.records().filter(record => record.isOfCluster === true)
    return new Map(clusterRecords.map(({ id }) => [id, this.#revisions.get(id) ?? 0]))
  }

  /**
   * Creates the network if it does not exist. Later tables do not change it.
   * @returns the new network, if it was created
   * @throws `network-not-made` (failed-precondition; conflict while its name is taken)
   */
  async apply(table: OverlayTable): Promise<NetworkRecord | undefined> {
    const made = this.has(table.networkId) ? undefined : await this.#make(table)
    this.#revisions.set(table.networkId, table.revision)
    return made
  }

  async remove(networkId: string): Promise<NetworkRecord | undefined> {
    const record = this.#registry.byId(networkId)
    if (record?.isOfCluster !== true) return undefined
    await this.#registry.remove(record)
    this.#revisions.delete(networkId)
    return record
  }

  async #make(table: OverlayTable): Promise<NetworkRecord> {
    const { networkId, name, driver = '', configFrom = '', options, labels, internal, attachable } = table
    try {
      return await this.#registry.create(
        {
          Name: name,
          Driver: driver,
          Options: options,
          Labels: labels,
          Internal: internal,
          Attachable: attachable,
          ...(configFrom === '' ? {} : { ConfigFrom: { Network: configFrom } }),
        },
        networkId,
      )
    } catch (error) {
      if (!(error instanceof ShoalError)) throw error
      // A removed network keeps its name until its containers have left: the caller retries.
      throw new ShoalError(
        error.kind === 'conflict' ? 'conflict' : 'failed-precondition',
        'network-not-made',
        `this host cannot make network ${name}: ${messageOf(error)}`,
        { cause: error },
      )
    }
  }
}
