import { isDeepStrictEqual } from 'node:util'
import { closesPorts } from '../../src/api/swarm/labels/closed-ports.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { isTaskLive } from '../../src/api/swarm/task-state.ts'
import type { StoreChange, StoreCommit, StoreView } from '../store/object-store.ts'
import {
  isAddressedAs,
  buildNetworkTable,
  buildSharedTable,
  type KnownEndpoints,
  type SharedTable,
} from './build-network-table.ts'

/**
 * Caches the tables of all networks. A table whose content did not change stays the same object with the same revision,
 * so that senders can compare by identity.
 */
export class NetworkTableCache {
  #view: StoreView
  readonly #tasks = new Map<string, Map<string, Task>>()
  readonly #shared = new Map<string, SharedTable>()
  readonly #stale = new Set<string>()
  readonly #endpoints = new Map<string, KnownEndpoints>()
  readonly #routes = new ServiceRoutes()
  /** Networks whose newest tasks are still at the end of `#tasks`. */
  readonly #unsorted = new Set<string>()
  readonly #tables = new WeakMap<SharedTable, Map<string, NetworkTable>>()

  constructor(view: StoreView) {
    this.#view = view
    this.#reload(view)
  }

  /**
   * Records a commit. Tables stay as they are until refresh().
   * @returns the networks whose tables may have changed
   */
  observe(commit: StoreCommit): readonly string[] {
    this.#view = commit.view
    if (commit.changes !== 'all') return commit.changes.flatMap(change => this.#touchedBy(change))
    this.#reload(commit.view)
    return [...new Set([...this.#shared.keys(), ...commit.view.list('network').map(network => network.id)])]
  }

  /** Marks these networks' tables as stale: the next read builds them again. */
  refresh(networkIds: Iterable<string>): void {
    for (const id of networkIds) {
      this.#stale.add(id)
      if (this.#view.get('network', id) === undefined) this.#forget(id)
    }
  }

  /** Number of networks with cached data. */
  get size(): number {
    return new Set([...this.#tasks.keys(), ...this.#shared.keys(), ...this.#endpoints.keys(), ...this.#stale]).size
  }

  /** Approximate number of endpoints in the table, which is its cost to send. */
  endpointCount(networkId: string): number {
    return this.#tasks.get(networkId)?.size ?? 0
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
    const known = this.#shared.get(networkId)
    if (known !== undefined && !this.#stale.has(networkId)) return known
    this.#stale.delete(networkId)
    const network = this.#view.get('network', networkId)
    if (network === undefined) {
      this.#forget(networkId)
      return undefined
    }
    let endpoints = this.#endpoints.get(networkId)
    if (endpoints === undefined) this.#endpoints.set(networkId, (endpoints = new WeakMap()))
    const fresh = buildSharedTable(this.#view, network, this.#inOrder(networkId), endpoints, this.#routes)
    if (known !== undefined && isDeepStrictEqual({ ...fresh, revision: known.revision }, known)) return known
    this.#shared.set(networkId, fresh)
    return fresh
  }

  #forget(networkId: string): void {
    this.#shared.delete(networkId)
    this.#endpoints.delete(networkId)
    this.#stale.delete(networkId)
  }

  /** Tasks sorted by id. Sorting whole tables would take longer than all other steps of building them. */
  #inOrder(networkId: string): readonly Task[] {
    const tasks = this.#tasks.get(networkId)
    if (tasks === undefined) return []
    if (!this.#unsorted.delete(networkId)) return [...tasks.values()]
    const sorted = [...tasks].sort(([a], [b]) => (a < b ? -1 : 1))
    this.#tasks.set(networkId, new Map(sorted))
    return sorted.map(([, task]) => task)
  }

  #touchedBy(change: StoreChange): string[] {
    switch (change.kind) {
      case 'task':
        return this.#track(change.action === 'remove' ? undefined : change.object, change.old ?? change.object)
      case 'network':
        return [change.object.id]
      case 'node':
        return [
          ...new Set(
            [...change.object.attachments, ...(change.old?.attachments ?? [])].map(attachment => attachment.networkId),
          ),
        ]
      case 'service':
        return [
          ...new Set([
            ...networksOfService(change.object),
            ...(change.old === undefined ? [] : networksOfService(change.old)),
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

  #track(task: Task | undefined, old: Task): string[] {
    const live = task !== undefined && isTaskLive(task) ? task.networks.map(({ networkId }) => networkId) : []
    const ids = new Set([...old.networks, ...(task?.networks ?? [])].map(({ networkId }) => networkId))
    for (const id of ids) if (!live.includes(id)) this.#drop(id, old.id)
    if (task !== undefined) for (const id of live) this.#put(id, task)
    return [...ids]
  }

  #drop(networkId: string, taskId: string): void {
    const tasks = this.#tasks.get(networkId)
    tasks?.delete(taskId)
    if (tasks?.size !== 0) return
    this.#tasks.delete(networkId)
    this.#unsorted.delete(networkId)
  }

  /** A known task keeps its position in the order. */
  #put(networkId: string, task: Task): void {
    let tasks = this.#tasks.get(networkId)
    if (tasks === undefined) this.#tasks.set(networkId, (tasks = new Map<string, Task>()))
    if (!tasks.has(task.id)) this.#unsorted.add(networkId)
    tasks.set(task.id, task)
  }

  #reload(view: StoreView): void {
    this.#tasks.clear()
    for (const task of view.tasksWith('networks')) this.#track(task, task)
  }
}

function networksOfService(service: Service): string[] {
  const configs = [...(service.spec?.task?.networks ?? []), ...(service.spec?.networks ?? [])]
  return [...configs.map(config => config.target), ...(service.endpoint?.virtualIps.map(vip => vip.networkId) ?? [])]
}
