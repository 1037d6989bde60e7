import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import type { Task, Volume, VolumeUser } from '../../src/api/swarm/objects.ts'
import { stickyMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { whyUnavailable } from '../../src/api/swarm/volume/volume-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { areVolumesKept, isSameUser, userOf } from '../store/volume-records.ts'
import type { Filter } from './filter.ts'

/** The volumes that nodes have reported to this leader, with or without a record. */
export interface VolumeInventories {
  /** Ids of the nodes that have a plain volume of this name. */
  holdersOf(name: string): readonly string[]
  /** Whether some node has it with a driver or options. */
  isForeign(name: string): boolean
}

export const NO_INVENTORIES: VolumeInventories = { holdersOf: () => [], isForeign: () => false }

/** A node with data of a volume. */
export interface Home {
  readonly nodeId: string
  readonly users: VolumeUser[]
  /** Absent: it has no record yet. */
  readonly volume?: Volume
}

/** One sticky volume of a task. */
export interface VolumeNeed {
  readonly name: string
  /** The task must run on one of these. Empty: any node will do, and it gets a volume of its own there. */
  readonly homes: readonly Home[]
}

/** Where the data of volumes lies, including the placements of one plan (D-1300). */
export class VolumeHomes {
  readonly #view: StoreView
  readonly #inventories: VolumeInventories
  readonly #homes = new Map<string, Home[]>()
  #areKept: boolean | undefined

  constructor(view: StoreView, inventories: VolumeInventories = NO_INVENTORIES) {
    this.#view = view
    this.#inventories = inventories
  }

  needsOf(task: Task): readonly VolumeNeed[] {
    return stickyMounts(this.#view.get('service', task.serviceId), task).flatMap(({ name }) => {
      const isNew = this.#view.volumesNamed(name).length === 0
      if (isNew && (this.#inventories.isForeign(name) || !(this.#areKept ??= areVolumesKept(this.#view)))) return []
      return { name, homes: this.#homesFor(task, name) }
    })
  }

  /** Notes that the task's slot uses its volumes on that node. */
  add(task: Task, needs: readonly VolumeNeed[], nodeId: string): void {
    for (const { name } of needs) {
      const all = this.#all(name)
      const home = all.find(each => each.nodeId === nodeId)
      if (home === undefined) all.push({ nodeId, users: [userOf(task)] })
      else home.users.push(userOf(task))
    }
  }

  /** Why the home's volume cannot be used now; undefined if it can. */
  whyClosed(name: string, { nodeId, volume }: Home): string | undefined {
    const node = this.#view.get('node', nodeId)
    return volume === undefined ? undefined : whyUnavailable(volume, node, this.#all(name).length > 1)
  }

  /** Admits the nodes where the task finds all its data; undefined without sticky volumes. */
  filterOf(needs: readonly VolumeNeed[]): Filter | undefined {
    if (needs.length === 0) return undefined
    const lacks = (nodeId: string): readonly string[] =>
      needs.flatMap(need => {
        const home = (need.homes.length > 0 ? need.homes : this.#all(need.name)).find(each => each.nodeId === nodeId)
        if (home !== undefined) return this.whyClosed(need.name, home) ?? []
        return need.homes.length > 0 ? this.whereIs(need) : []
      })
    return {
      name: 'volumes',
      isFit: ({ node }) => lacks(node.id).length === 0,
      explain: count => `data of its volumes is not available on ${count === 1 ? '1 node' : `${count} nodes`}`,
      lacks: ({ node }) => lacks(node.id).map(reason => ({ reason })),
    }
  }

  whereIs({ name, homes }: VolumeNeed): string {
    const hosts = homes.map(
      ({ nodeId, volume }) => this.#view.get('node', nodeId)?.description?.hostname ?? volume?.hostname ?? nodeId,
    )
    return `data of volume ${name} is on node ${hosts.slice(0, 3).join(' or ')}`
  }

  /**
   * The slot's own data; else data that no other slot of its service has, from an earlier or another service; else what
   * nodes have under that name without a record.
   */
  #homesFor(task: Task, name: string): readonly Home[] {
    const user = userOf(task)
    const all = this.#all(name)
    const own = all.filter(({ users }) => users.some(each => isSameUser(each, user)))
    if (own.length > 0) return own
    const unused = all.filter(({ users }) => !users.some(({ service }) => service === user.service))
    if (unused.length > 0) return unused
    // Nothing was promised about these, so a constraint that excludes them is no contradiction.
    const constraints = task.spec?.placement?.constraints ?? []
    return this.#inventories.holdersOf(name).flatMap(nodeId => {
      const node = this.#view.get('node', nodeId)
      const isOpen = node !== undefined && nodeMeetsConstraints(constraints, node)
      return isOpen && all.length === 0 ? { nodeId, users: [] } : []
    })
  }

  #all(name: string): Home[] {
    const known = this.#homes.get(name)
    if (known !== undefined) return known
    const homes = this.#view
      .volumesNamed(name)
      .map(volume => ({ nodeId: volume.nodeId, users: [...volume.users], volume }))
    this.#homes.set(name, homes)
    return homes
  }
}
