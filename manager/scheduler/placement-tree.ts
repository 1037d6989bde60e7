import { Heap } from './heap.ts'
import type { NodeLoad } from './node-load.ts'

/** A node is avoided after so many recent failures of a group. The default task history keeps no more of one slot. */
const FAILURES_AVOID_MIN = 4

export interface PlacementGroup {
  readonly serviceId: string
  /** Service and spec version, by which failures are counted. */
  readonly key: string
  /** The nodes that have fetched the image for these tasks. */
  readonly prepared?: ReadonlySet<string>
  /** By node id: the number of the service's tasks that run only until their successors do. */
  readonly outgoing: ReadonlyMap<string, number>
}

/** One placement preference, which divides the nodes into branches. */
export interface TreeLevel {
  readonly branchOf: (load: NodeLoad) => string
  /** The branch that gets all tasks while it has room. Without one, tasks are spread over the branches. */
  readonly preferred?: string
  /** Whether the preferred nodes change as other services move, which is no reason to move a running task. */
  readonly isVolatile?: boolean
  /** The services that the preference names. */
  readonly serviceIds?: readonly string[]
}

/** A node with its rank. Looked up once, which with thousands of nodes takes longer than placing some tasks. */
interface Candidate {
  readonly load: NodeLoad
  readonly avoidance: number
  /** 1 or 0. */
  readonly prepared: number
  readonly outgoing: number
  /** Number of the service's tasks, without the outgoing ones. */
  tasks: number
}

/**
 * Chooses the node for the next task of a group. Each placement preference is a level of branches by label value, which
 * spreads the service's tasks over its branches or fills a preferred one first. Within the last level it takes the node
 * with the fewest tasks of the service, then one that has fetched their image, then the fewest tasks in all. Outgoing
 * tasks only break ties, so that the replicas are evenly spread once those have stopped.
 */
export class PlacementTree {
  readonly #branches: PlacementTree[]
  readonly #heap: Heap<Candidate>
  readonly #serviceId: string
  /** Whether a preferred branch comes before the others. */
  #prefersFirst: boolean
  #tasks: number
  readonly #outgoing: number

  constructor(loads: readonly NodeLoad[], levels: readonly TreeLevel[], group: PlacementGroup) {
    const [level, ...below] = levels
    const candidates = loads.map(load => {
      const outgoing = group.outgoing.get(load.node.id) ?? 0
      return {
        load,
        avoidance: avoidance(load, group.key),
        prepared: Number(group.prepared?.has(load.node.id) === true),
        outgoing,
        tasks: load.tasksOfService(group.serviceId) - outgoing,
      }
    })
    this.#serviceId = group.serviceId
    this.#tasks = candidates.reduce((sum, { tasks }) => sum + tasks, 0)
    this.#outgoing = candidates.reduce((sum, { outgoing }) => sum + outgoing, 0)
    const parts = level === undefined ? new Map<string, NodeLoad[]>() : partition(loads, level, group.key)
    const preferred = parts.get(level?.preferred ?? '')
    this.#prefersFirst = level?.preferred !== undefined && preferred !== undefined
    this.#branches = [...parts.values()]
      .sort((a, b) => (this.#prefersFirst ? Number(b === preferred) - Number(a === preferred) : 0))
      .map(part => new PlacementTree(part, below, group))
    this.#heap = new Heap(level === undefined ? candidates : [], isBetter)
  }

  /**
   * Finds the node for the next task and has `place` put it there.
   * @param isFit called again for each placement: a node that is full leaves the tree, and a branch without nodes gives
   * its share to the others
   * @returns the node, or undefined when none is left
   */
  placeNext(isFit: (load: NodeLoad) => boolean, place: (load: NodeLoad) => void): NodeLoad | undefined {
    const load = this.#branches.length > 0 ? this.#fromBranch(isFit, place) : this.#fromHeap(isFit, place)
    if (load !== undefined) this.#tasks++
    return load
  }

  #fromBranch(isFit: (load: NodeLoad) => boolean, place: (load: NodeLoad) => void): NodeLoad | undefined {
    while (this.#branches.length > 0) {
      const next = this.#prefersFirst
        ? (this.#branches[0] as PlacementTree)
        : this.#branches.reduce((best, branch) =>
            (branch.#tasks - best.#tasks || branch.#outgoing - best.#outgoing) < 0 ? branch : best,
          )
      const load = next.placeNext(isFit, place)
      if (load !== undefined) return load
      this.#branches.splice(this.#branches.indexOf(next), 1)
      this.#prefersFirst = false
    }
    return undefined
  }

  #fromHeap(isFit: (load: NodeLoad) => boolean, place: (load: NodeLoad) => void): NodeLoad | undefined {
    for (let first = this.#heap.first; first !== undefined; first = this.#heap.first) {
      const { load } = first
      if (!isFit(load)) {
        this.#heap.dropFirst()
        continue
      }
      place(load)
      first.tasks = load.tasksOfService(this.#serviceId) - first.outgoing
      this.#heap.sink()
      return load
    }
    return undefined
  }
}

function isBetter(a: Candidate, b: Candidate): boolean {
  return (
    (a.avoidance - b.avoidance ||
      a.tasks - b.tasks ||
      a.outgoing - b.outgoing ||
      b.prepared - a.prepared ||
      a.load.tasksTotal - b.load.tasksTotal) < 0
  )
}

function avoidance(load: NodeLoad, group: string): number {
  const failures = load.failuresOf(group)
  return failures >= FAILURES_AVOID_MIN ? failures : 0
}

function partition(
  loads: readonly NodeLoad[],
  { branchOf, preferred }: TreeLevel,
  group: string,
): Map<string, NodeLoad[]> {
  const parts = new Map<string, NodeLoad[]>()
  for (const load of loads) {
    // Nodes without recent failures come first, before any preference.
    const value = preferred !== undefined && avoidance(load, group) > 0 ? '' : branchOf(load)
    const part = parts.get(value)
    if (part === undefined) parts.set(value, [load])
    else part.push(load)
  }
  return parts
}
