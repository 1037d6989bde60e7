import { nodeReader } from '../../src/api/swarm/constraint.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import { addTo, type NodeLoad } from './node-load.ts'

/** Number of tasks by service id. */
type Counts = Map<string, number>

/**
 * Counts the tasks of a service near a node: on the node, or on any node with the same value of a label. Counted when a
 * constraint first needs it, and updated as tasks are placed.
 */
export class Neighbours {
  readonly #loads: ReadonlyMap<string, NodeLoad>
  /** Keyed by label, then by its value. */
  readonly #domains = new Map<string, Map<string, Counts>>()
  #total: Counts | undefined

  constructor(loads: ReadonlyMap<string, NodeLoad>) {
    this.#loads = loads
  }

  /** @param topologyLabel the node label whose value groups nodes, or "" for the node alone */
  count(load: NodeLoad, topologyLabel: string, serviceId: string): number {
    if (topologyLabel === '') return load.tasksOfService(serviceId)
    return this.#domainsOf(topologyLabel).get(domainOf(load.node, topologyLabel))?.get(serviceId) ?? 0
  }

  /** Tasks of the service on all nodes. */
  total(serviceId: string): number {
    this.#total ??= this.#countAll()
    return this.#total.get(serviceId) ?? 0
  }

  /** Counts a task that was placed on a node, or with -1 one that leaves it. */
  add(load: NodeLoad, serviceId: string, times: 1 | -1 = 1): void {
    if (this.#total !== undefined) addTo(this.#total, serviceId, times)
    for (const [label, domains] of this.#domains) {
      const counts = domains.get(domainOf(load.node, label))
      if (counts !== undefined) addTo(counts, serviceId, times)
    }
  }

  #countAll(): Counts {
    const total: Counts = new Map()
    for (const load of this.#loads.values()) for (const [id, tasks] of load.services()) addTo(total, id, tasks)
    return total
  }

  #domainsOf(label: string): Map<string, Counts> {
    const known = this.#domains.get(label)
    if (known !== undefined) return known
    const domains = new Map<string, Counts>()
    for (const load of this.#loads.values()) {
      const domain = domainOf(load.node, label)
      const counts: Counts = domains.get(domain) ?? new Map<string, number>()
      domains.set(domain, counts)
      for (const [id, tasks] of load.services()) addTo(counts, id, tasks)
    }
    this.#domains.set(label, domains)
    return domains
  }
}

/** The node's topology domain for the label. Each node without the label is its own domain. */
function domainOf(node: Node, label: string): string {
  const value = nodeReader(label)?.(node) ?? ''
  return value === '' ? `node ${node.id}` : `value ${value}`
}
