/** Keeps the tasks of a service group on one node. */
import type { Task } from '../../src/api/generated/objects.ts'
import { originOf } from '../../src/api/swarm/one-off.ts'
import {
  activeMembers,
  nodeOfMember,
  openNodesFor,
  serviceGroups,
  type ServiceGroup,
} from '../store/groups/service-groups.ts'
import { nameOf } from '../store/stack-objects.ts'
import { prospectiveTaskOfSlot } from '../store/groups/volume-group.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../store/volume-inventories.ts'
import { onNodes, type Filter, type Surroundings } from './filter.ts'
import { createFilters } from './filters.ts'
import { hostOf } from './found-data.ts'
import { NEARLY_FULL_FILTER } from './nearly-full.ts'
import type { NodeLoad } from './node-load.ts'

/** Affinities may be met by the members themselves, and a nearly full node may still take a replacement. */
const JUDGED_BY_TASK: readonly string[] = ['services', NEARLY_FULL_FILTER]

/** Creates the group filters of one scheduling pass, in which each placement affects the next. */
export class GroupFilters {
  readonly #surroundings: Surroundings
  readonly #inventories: VolumeInventories
  readonly #placed: Task[] = []

  constructor(surroundings: Surroundings, inventories: VolumeInventories = NO_INVENTORIES) {
    this.#surroundings = surroundings
    this.#inventories = inventories
  }

  /** Notes a task that has got its node. */
  add(task: Task): void {
    if (serviceGroups(this.#surroundings.view).has(task.serviceId)) this.#placed.push(task)
  }

  /** Admits the node of the task's group or, while it has none, the nodes that can take all its members. */
  of(task: Task): readonly Filter[] {
    const { view } = this.#surroundings
    const group = serviceGroups(view).get(originOf(task))
    if (group === undefined || task.oneOff?.isPinned === true) return []
    let known: { readonly placed: number; readonly nodeId: string | undefined } | undefined
    const whyNot = (load: NodeLoad): string | undefined => {
      if (known?.placed !== this.#placed.length)
        known = {
          placed: this.#placed.length,
          nodeId: nodeOfMember(view, group, task, this.#placed) ?? this.#holderOf(group),
        }
      if (known.nodeId === undefined) return this.#whyUnfit(group, load)
      const node = view.get('node', known.nodeId)
      return known.nodeId === load.node.id ? undefined : `its group is on node ${node ? hostOf(node) : known.nodeId}`
    }
    const filter: Filter = {
      name: 'group',
      isFit: load => whyNot(load) === undefined,
      explain: (count, [load] = []) => onNodes(`${load && whyNot(load)}, which excludes`)(count),
      lacks: load => [{ reason: whyNot(load) ?? '' }],
    }
    return [filter]
  }

  /** A node that reports one of the group's volumes before it has a record, as after `shoal up` has filled it. */
  #holderOf(group: ServiceGroup): string | undefined {
    const inventories = this.#inventories
    const held = group.volumes.flatMap(name =>
      inventories.holdersOf(name).map(id => ({ id, isEmpty: inventories.isEmpty(name, id) })),
    )
    const nodeIds = held.sort((a, b) => Number(a.isEmpty) - Number(b.isEmpty)).map(({ id }) => id)
    return openNodesFor(this.#surroundings.view, group, nodeIds)[0]
  }

  /** Why the node cannot take a task of each member. */
  #whyUnfit(group: ServiceGroup, load: NodeLoad): string | undefined {
    const added: Task[] = []
    try {
      for (const service of activeMembers(group)) {
        const task = prospectiveTaskOfSlot(service, 1)
        const failing = createFilters(task, this.#surroundings).find(
          filter => !JUDGED_BY_TASK.includes(filter.name) && !filter.isFit(load),
        )
        if (failing !== undefined)
          return `${nameOf(service)} of its group does not fit (${failing.lacks(load)[0]?.reason ?? failing.name})`
        load.add(task)
        added.push(task)
      }
      return undefined
    } finally {
      for (const task of added) load.remove(task)
    }
  }
}
