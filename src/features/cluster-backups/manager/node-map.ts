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
const LABEL_CONSTRAINT = /^\s*(?:node|engine)\.labels\./i

/**
 * Gives each node of a backup a stand-in: itself, a node of its name, or else the least used one, preferably of its
 * role.
 */
export class NodeMap {
  readonly #view: StoreView
  readonly #nodes: readonly Node[]
  readonly #pairs = new Map<Node, Node>()
  readonly #inheritsLabels: boolean

  /**
   * @param saved the states of the backups, oldest first
   * @param inheritsLabels copyLabels() is going to be called
   * @throws ShoalError `cluster-backup-failed` without a usable node
   */
  constructor(saved: StoreView | readonly StoreView[], view: StoreView, inheritsLabels = false) {
    const olds = [...new Map([saved].flat().flatMap(each => each.list('node').map(old => [old.id, old]))).values()]
    this.#view = view
    this.#inheritsLabels = inheritsLabels
    this.#nodes = view
      .list('node')
      .filter(node => !isNodeAway(node) && node.spec?.availability === 'active' && supports(node, 'cluster-backups'))
    for (const old of olds) {
      const same = this.#nodes.find(({ id }) => id === old.id) ?? this.#nodes.find(node => hostOf(node) === hostOf(old))
      if (same !== undefined) this.#pairs.set(old, same)
    }
    for (const old of olds) if (!this.#pairs.has(old)) this.#pairs.set(old, this.#leastUsed(old.role))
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

  /** Points constraints at the stand-ins. A constraint on a role or on labels that no node has is dropped. */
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
    const placement = { ...task.placement, constraints: this.#withoutUnmetLabels(constraints) }
    return { ...spec, task: { ...task, placement } }
  }

  /** Gives the stand-ins the labels that users had set. Their own labels win. */
  copyLabels(tx: StoreTx): void {
    for (const id of new Set(this.replaced.map(([, next]) => next.id))) {
      const node = tx.get('node', id)
      if (node?.spec !== undefined) tx.update('node', this.#withInheritedLabels(node))
    }
  }

  #withInheritedLabels(node: Node): Node {
    if (node.spec === undefined) return node
    const inherited = this.replaced
      .flatMap(([old, { id }]) => (id === node.id ? Object.entries(old.spec?.annotations?.labels ?? {}) : []))
      .filter(([key]) => !key.startsWith('shoal.'))
    const { name = '', labels } = node.spec.annotations ?? {}
    const annotations = { name, labels: { ...Object.fromEntries(inherited.reverse()), ...labels } }
    return { ...node, spec: { ...node.spec, annotations } }
  }

  /** A node that stands in for several has only one value of each label. */
  #withoutUnmetLabels(constraints: readonly string[]): readonly string[] {
    const future = (node: Node): Node => (this.#inheritsLabels ? this.#withInheritedLabels(node) : node)
    const onLabels = constraints.filter(text => LABEL_CONSTRAINT.test(text))
    if (this.#view.list('node').some(node => nodeMeetsConstraints(onLabels, future(node)))) return constraints
    const next = this.replaced.find(([old]) => nodeMeetsConstraints(onLabels, old))?.[1]
    if (next === undefined) return constraints
    return constraints.filter(text => !onLabels.includes(text) || nodeMeetsConstraints([text], future(next)))
  }

  #leastUsed(role: Node['role']): Node {
    const uses = groupBy(this.#pairs.values(), node => node)
    const costOf = (node: Node): number => 2 * (uses.get(node)?.length ?? 0) + Number(node.role !== role)
    const [best] = this.#nodes.toSorted((a, b) => costOf(a) - costOf(b))
    if (best === undefined) throw backupError(`no node is ready, active and runs ${versionNeeded('cluster-backups')}`)
    return best
  }
}
