import type { AssignmentChange, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import { differingParts, tableChanges } from '../../src/api/engine/overlay-changes.ts'
import type { AssignmentSet } from './assignment-set.ts'

interface TablePair {
  readonly from: NetworkTable
  readonly to: NetworkTable
}

/** The diff to a later table. It uses weak references, or the oldest table in use would keep all later ones alive. */
interface CachedDiff {
  readonly fromServices: NetworkTable['services']
  readonly toEndpoints: WeakRef<NetworkTable['endpoints']>
  readonly toServices: WeakRef<NetworkTable['services']>
  readonly parts: TablePair
}

/**
 * Reduces a network's table to its changes since the node's last one (D-957). Endpoints and services are the same for
 * all nodes, so their difference is computed once.
 */
export class IncrementalTables {
  /** Keyed by the endpoints of the earlier table, an array that the tables of all nodes share. */
  readonly #diffs = new WeakMap<NetworkTable['endpoints'], CachedDiff>()

  /** @param sent the node's assignments before these changes */
  reduce(changes: readonly AssignmentChange[], sent: AssignmentSet): readonly AssignmentChange[] {
    return changes.map(change => {
      const network = change.action === 'update' ? change.assignment?.network : undefined
      const before = network === undefined ? undefined : sent.get(`network/${network.networkId}`)?.network
      if (network === undefined || before === undefined) return change
      return { ...change, assignment: { network: this.#changes({ from: before, to: network }) } }
    })
  }

  #changes(tables: TablePair): NetworkTable {
    const shared = this.#sharedDiff(tables)
    const nodeDiff = differingParts(withoutTasks(tables.from), withoutTasks(tables.to))
    return tableChanges({
      from: { ...shared.from, nodes: nodeDiff.from.nodes },
      to: { ...tables.to, endpoints: shared.to.endpoints, services: shared.to.services, nodes: nodeDiff.to.nodes },
    })
  }

  #sharedDiff({ from, to }: TablePair): TablePair {
    const known = this.#diffs.get(from.endpoints)
    const isSame =
      known?.fromServices === from.services &&
      known.toEndpoints.deref() === to.endpoints &&
      known.toServices.deref() === to.services
    if (isSame) return known.parts
    const parts = differingParts({ ...from, nodes: [] }, { ...to, nodes: [] })
    this.#diffs.set(from.endpoints, {
      fromServices: from.services,
      toEndpoints: new WeakRef(to.endpoints),
      toServices: new WeakRef(to.services),
      parts,
    })
    return parts
  }
}

function withoutTasks(table: NetworkTable): NetworkTable {
  return { ...table, endpoints: [], services: [] }
}
