import { surroundingsOf } from '../../../../manager/scheduler/filter-input.ts'
import type { Surroundings } from '../../../../manager/scheduler/filter.ts'
import { createFilters } from '../../../../manager/scheduler/filters.ts'
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import { loadsOf } from '../../../../manager/scheduler/loads.ts'
import { NEARLY_FULL_FILTER } from '../../../../manager/scheduler/nearly-full.ts'
import type { NodeLoad } from '../../../../manager/scheduler/node-load.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { isPrimary } from '../../../../manager/store/volume-records.ts'
import type { Node, Task } from '../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import { zoneOf } from '../../../api/swarm/labels/node-labels.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import {
  isOrphanedSecondary,
  prospectiveTasksOf,
  sameNameVolumeOn,
  type VolumeGroup,
} from '../../../../manager/store/groups/volume-group.ts'

/**
 * Scheduler filters for capacity. Ignored when placing a standby copy: capacity may be free by the time of a failover.
 */
const CAPACITY_FILTERS: readonly string[] = ['resources', 'gpus', 'host-ports', 'max-replicas']
const REASONS_SHOWN = 3

type TransferPurpose = 'move' | 'copy'

/** Chooses the target nodes for moves and standby copies of volumes, from one snapshot of the store. */
export class TargetSelector {
  readonly #view: StoreView
  #cachedState: { readonly loads: ReadonlyMap<string, NodeLoad>; readonly surroundings: Surroundings } | undefined
  /** Ids of the target nodes chosen so far, whose transfers are not in the store snapshot yet. */
  readonly #chosen: string[] = []

  constructor(view: StoreView) {
    this.#view = view
  }

  /**
   * The best node, or why there is none. A move prefers a node with a copy; a copy prefers another zone.
   * @param among the nodes to choose from
   */
  choose(group: VolumeGroup, purpose: TransferPurpose, among = this.#view.list('node')): Node | string {
    const [first] = group
    const others = among.filter(({ id }) => id !== first.nodeId)
    const tasks = prospectiveTasksOf(this.#view, group)
    const candidates = others.map(node => ({ node, why: this.whyNot(group, node, purpose, tasks) }))
    const failedAt = (purpose === 'move' ? first.moveFailure : first.copyFailure)?.nodeId
    const home = zoneNameOf(this.#view.get('node', first.nodeId))
    const held = this.#volumeCountsByNode()
    const rank = (node: Node): readonly number[] => [
      Number(node.id === failedAt),
      Number(group.some(volume => sameNameVolumeOn(this.#view, volume, node.id))),
      Number(purpose === 'move' ? !first.copies.some(({ nodeId }) => nodeId === node.id) : zoneNameOf(node) === home),
      held.get(node.id) ?? 0,
      this.#schedulerState().loads.get(node.id)?.tasksTotal ?? 0,
    ]
    const [best] = candidates
      .filter(({ why }) => why === undefined)
      .map(({ node }) => ({ node, rank: rank(node) }))
      .sort((a, b) => a.rank.map((each, at) => each - (b.rank[at] ?? 0)).find(each => each !== 0) ?? 0)
    if (best !== undefined) {
      this.#chosen.push(best.node.id)
      return best.node
    }
    if (candidates.length === 0) return 'there is no other node'
    const reasons = candidates.slice(0, REASONS_SHOWN).map(({ node, why = '' }) => `${hostOf(node)}: ${why}`)
    return `no other node can take it (${reasons.join('; ')}${candidates.length > REASONS_SHOWN ? '; …' : ''})`
  }

  /** Why the node cannot take the volumes and their tasks; undefined if it can. */
  whyNot(
    group: VolumeGroup,
    node: Node,
    purpose: TransferPurpose,
    tasks = prospectiveTasksOf(this.#view, group),
  ): string | undefined {
    if (node.status?.state !== 'ready') return `state ${node.status?.state ?? 'unknown'}`
    if (!supports(node, 'sticky-volumes')) return `it needs ${versionNeeded('sticky-volumes')} to receive volumes`
    const taken = group.find(volume =>
      this.#view
        .volumesNamed(volumeName(volume))
        .filter(other => other.id !== volume.id && (other.nodeId === node.id || other.move?.toNodeId === node.id))
        .some(other => !isPrimary(volume) || !isOrphanedSecondary(this.#view, other)),
    )
    if (taken !== undefined) return `it has a volume ${volumeName(taken)} of its own`
    if (purpose === 'move') return this.#whyUnfit(tasks, node, [])
    // A node that already has a copy stays eligible for failover even if its disk is nearly full.
    const hasCopy = group[0].copies.some(({ nodeId }) => nodeId === node.id)
    return this.#whyUnfit(tasks, node, hasCopy ? [...CAPACITY_FILTERS, NEARLY_FULL_FILTER] : CAPACITY_FILTERS)
  }

  #whyUnfit(tasks: readonly Task[], node: Node, ignored: readonly string[]): string | undefined {
    const { loads, surroundings } = this.#schedulerState()
    const load = loads.get(node.id)
    if (load === undefined) return 'it was removed'
    const added: Task[] = []
    try {
      for (const task of tasks) {
        const failing = createFilters(task, surroundings).find(
          filter => !ignored.includes(filter.name) && !filter.isFit(load),
        )
        if (failing !== undefined) return failing.lacks(load)[0]?.reason ?? failing.explain(1)
        load.add(task)
        added.push(task)
      }
      return undefined
    } finally {
      for (const task of added) load.remove(task)
    }
  }

  /** Counts the volumes and copies on each node, including incoming transfers. */
  #volumeCountsByNode(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>()
    const ids = this.#view
      .list('volume')
      .flatMap(({ nodeId, copies, move, copying }) => [
        move?.toNodeId ?? nodeId,
        ...copies.map(copy => copy.nodeId),
        copying?.toNodeId ?? '',
      ])
    for (const id of [...ids, ...this.#chosen]) counts.set(id, (counts.get(id) ?? 0) + 1)
    return counts
  }

  #schedulerState(): { readonly loads: ReadonlyMap<string, NodeLoad>; readonly surroundings: Surroundings } {
    if (this.#cachedState !== undefined) return this.#cachedState
    const loads = loadsOf(this.#view, this.#view.list('task'), Infinity)
    return (this.#cachedState = { loads, surroundings: surroundingsOf(this.#view, loads) })
  }
}

function zoneNameOf(node: Node | undefined): string | undefined {
  const labels = { ...node?.description?.engineLabels, ...node?.spec?.annotations?.labels }
  return zoneOf(labels)?.name
}
