import { isDeepStrictEqual } from 'node:util'
import { closesPorts } from '../../src/api/swarm/labels/closed-ports.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { concernsTasks } from '../store/node-status.ts'
import type { StoreChange, StoreCommit, StoreView } from '../store/object-store.ts'
import { networksOfService } from '../store/store-indexes.ts'
import {
  isAddressedAs,
  buildNetworkTable,
  buildSharedTable,
  type KnownEntries,
  type SharedTable,
  attachmentOn,
  createKnownEntries,
} from './build-network-table.ts'

/**
 * Caches the tables of all networks. A table whose content did not change stays the same object with the same revision,
 * so that senders can compare by identity.
 */
export class NetworkTableCache {
  #view: StoreView
  readonly #shared = new Map<string, SharedTable>()
  readonly #entries = new Map<string, KnownEntries>()
  readonly #routes = new ServiceRoutes()
  readonly #tables = new WeakMap<SharedTable, Map<string, NetworkTable>>()

  constructor(view: StoreView) {
    this.#view = view
  }

  /**
   * Records a commit. Tables stay as they are until refresh().
   * @returns the networks whose tables may have changed
   */
  observe(commit: StoreCommit): readonly string[] {
    this.#view = commit.view
    if (commit.isVersionOnly === true) return []
    if (commit.changes !== 'all') return commit.changes.flatMap(change => this.#touchedBy(change))
    return [...new Set([...this.#shared.keys(), ...commit.view.list('network').map(network => network.id)])]
  }

  /** Builds the cached tables of these networks again. @returns the networks whose tables changed */
  refresh(networkIds: Iterable<string>): readonly string[] {
    return [...networkIds].filter(id => this.#shared.has(id) && this.#shared.get(id) !== this.#build(id))
  }

  /** Number of networks with cached data. */
  get size(): number {
    return new Set([...this.#shared.keys(), ...this.#entries.keys()]).size
  }

  /** Number of endpoints in the cached table, which is its cost to send. */
  endpointCount(networkId: string): number {
    return this.#shared.get(networkId)?.endpoints.length ?? 0
  }

  /** The network's table for one node; undefined if the network does not exist. */
  table(networkId: string, node: Node): NetworkTable | undefined {
    const shared = this.sharedTable(networkId)
    if (shared === undefined) return undefined
    let tables = this.#tables.get(shared)
    if (tables === undefined) this.#tables.set(shared, (tables = new Map<string, NetworkTable>()))
    let table = tables.get(node.id)
    if (table === undefined || !isAddressedAs(table, node))
      tables.set(node.id, (table = buildNetworkTable(shared, node)))
    return table
  }

  /** The part of the table that is the same for all nodes, as of the last refresh(). */
  sharedTable(networkId: string): SharedTable | undefined {
    return this.#shared.get(networkId) ?? this.#build(networkId)
  }

  #build(networkId: string): SharedTable | undefined {
    const known = this.#shared.get(networkId)
    const network = this.#view.get('network', networkId)
    if (network === undefined) {
      this.#forget(networkId)
      return undefined
    }
    let entries = this.#entries.get(networkId)
    if (entries === undefined) this.#entries.set(networkId, (entries = createKnownEntries()))
    const fresh = buildSharedTable(this.#view, network, this.#view.tasksOnNetwork(networkId), entries, this.#routes)
    if (known !== undefined && isDeepStrictEqual({ ...fresh, revision: known.revision }, known)) return known
    this.#shared.set(networkId, fresh)
    return fresh
  }

  #forget(networkId: string): void {
    this.#shared.delete(networkId)
    this.#entries.delete(networkId)
  }

  #ingressIds(): string[] {
    return [...this.#shared.values()].flatMap(({ ingress, networkId }) => (ingress ? networkId : []))
  }

  #touchedBy(change: StoreChange): string[] {
    switch (change.kind) {
      case 'task':
        return [...change.object.networks, ...(change.old?.networks ?? [])].map(({ networkId }) => networkId)
      case 'network':
        return [change.object.id]
      case 'node':
        return networksChangedByNode(change.object, change.action === 'update' ? change.old : undefined)
      case 'service':
        return [
          ...new Set([
            ...networksOfService(change.object),
            ...(change.old === undefined ? [] : networksOfService(change.old)),
            // Its update may be judged by the routes of the services that depend on it.
            ...(change.object.updateStatus?.state === change.old?.updateStatus?.state && change.action !== 'remove'
              ? []
              : this.#ingressIds()),
          ]),
        ]
      case 'cluster':
        return [...this.#shared.values()]
          .filter(table => table.encrypted || table.ingress || closesPorts(change.object) !== closesPorts(change.old))
          .map(table => table.networkId)
      default:
        return []
    }
  }
}

function networksChangedByNode(node: Node, old: Node | undefined): string[] {
  const attachments = [...node.attachments, ...(old?.attachments ?? [])]
  const ids = [...new Set(attachments.map(({ networkId }) => networkId))]
  if (old === undefined || concernsTasks(node, old)) return ids
  return ids.filter(id => !isSameData(attachmentOn(node, id), attachmentOn(old, id)))
}
