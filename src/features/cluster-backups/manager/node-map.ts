import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { isNodeAway } from '../../../../manager/store/volume-records.ts'
import type { Node } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import { nodeMeetsConstraints } from '../../../api/swarm/constraint.ts'
import { groupBy } from '../../../base/group-by.ts'
import { backupError } from './records.ts'

const NODE_CONSTRAINT = /^\s*node\.(id|hostname)\s*==\s*(\S+)\s*$/i

/**
 * Gives each node of a backup a stand-in: itself, a node of its name, or else the least used one, preferably of its
 * role.
 */
export class NodeMap {
  readonly #view: StoreView
  readonly #nodes: readonly Node[]
  readonly #pairs = new Map<Node, Node>()

  /** @throws ShoalError `cluster-backup-failed` without a usable node */
  constructor(saved: StoreView, view: StoreView) {
    this.#view = view
    this.#nodes = view
      .list('node')
      .filter(node => !isNodeAway(node) && node.spec?.availability === 'active' && supports(node, 'cluster-backups'))
    for (const old of saved.list('node')) {
      const same = this.#nodes.find(({ id }) => id === old.id) ?? this.#nodes.find(node => hostOf(node) === hostOf(old))
      if (same !== undefined) this.#pairs.set(old, same)
    }
    for (const old of saved.list('node')) if (!this.#pairs.has(old)) this.#pairs.set(old, this.#leastUsed(old.role))
  }

  /** The nodes that the cluster no longer has, each with its stand-in. */
  get replaced(): readonly (readonly [old: Node, next: Node])[] {
    return [...this.#pairs].filter(([old]) => this.#view.get('node', old.id) === undefined)
  }

  /** The nodes for the data of an old node, best first. */
  candidatesFor(oldId: string): readonly [Node, ...Node[]] {
    const first = [...this.#pairs].find(([old]) => old.id === oldId)?.[1] ?? this.#leastUsed('worker')
    return [first, ...this.#nodes.filter(node => node !== first)]
  }

  /** Points constraints at the stand-ins. A constraint on a role that no node has is dropped. */
  mapSpec(spec: ServiceSpec): ServiceSpec {
    const { task } = spec
    if (task?.placement === undefined || this.replaced.length === 0) return spec
    const constraints = task.placement.constraints.flatMap(text => {
      if (/^\s*node\.role\b/i.test(text))
        return this.#nodes.some(node => nodeMeetsConstraints([text], node)) ? text : []
      const [, key = '', value = ''] = NODE_CONSTRAINT.exec(text.toLowerCase()) ?? []
      const valueOf = (node: Node): string => (key === 'id' ? node.id : hostOf(node))
      const next = this.replaced.find(([old]) => valueOf(old).toLowerCase() === value)?.[1]
      return next === undefined || valueOf(next).toLowerCase() === value ? text : `node.${key}==${valueOf(next)}`
    })
    return { ...spec, task: { ...task, placement: { ...task.placement, constraints } } }
  }

  /** Gives the stand-ins the labels that users had set. Their own labels win. */
  copyLabels(tx: StoreTx): void {
    for (const [old, { id }] of this.replaced) {
      const node = tx.get('node', id)
      if (node?.spec === undefined) continue
      const inherited = Object.entries(old.spec?.annotations?.labels ?? {}).filter(([key]) => !key.startsWith('shoal.'))
      const { name = '', labels } = node.spec.annotations ?? {}
      tx.update('node', {
        ...node,
        spec: { ...node.spec, annotations: { name, labels: { ...Object.fromEntries(inherited), ...labels } } },
      })
    }
  }

  #leastUsed(role: Node['role']): Node {
    const uses = groupBy(this.#pairs.values(), node => node)
    const costOf = (node: Node): number => 2 * (uses.get(node)?.length ?? 0) + Number(node.role !== role)
    const [best] = this.#nodes.toSorted((a, b) => costOf(a) - costOf(b))
    if (best === undefined) throw backupError(`no node is ready, active and runs ${versionNeeded('cluster-backups')}`)
    return best
  }
}
