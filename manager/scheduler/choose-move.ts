import type { Task } from '../../src/api/generated/objects.ts'
import type { Surroundings } from './filter.ts'
import { createFilters, isFit } from './filters.ts'
import type { NodeLoad } from './node-load.ts'
import type { TreeLevel } from './placement-tree.ts'
import { treeLevels } from './preferences.ts'

/** A running task, and the node that it would be better off on. */
export interface Move {
  readonly task: Task
  readonly nodeId: string
  readonly reason: string
}

/**
 * A node's position in the tree of placement preferences. Each preference is a level, which splits the nodes into
 * branches.
 */
interface Place {
  readonly load: NodeLoad
  /** Path of the branch at each level; the first is the root. */
  readonly paths: readonly string[]
  /** The node's number of tasks, counting only the services that matter for the balance. */
  readonly total: number
}

/**
 * Finds the move of one of a service's tasks that improves the balance most. The criteria, in order: the service's
 * placement preferences, its tasks per node, and all tasks per node. Each move reduces a sum of squared task counts or
 * better meets a preference, so rebalancing terminates (D-873).
 * @param isOpen whether running tasks may move to a node now
 * @param counts whether a service's tasks count towards a node's total
 */
export function chooseMove(
  tasks: readonly Task[],
  loads: Iterable<NodeLoad>,
  surroundings: Surroundings,
  { isOpen, counts }: { readonly isOpen: (load: NodeLoad) => boolean; readonly counts: (serviceId: string) => boolean },
): Move | undefined {
  const [first] = tasks
  if (first === undefined) return undefined
  // A placement preference that names a job or a crash-looping service is marked volatile, so that it never causes a
  // move: a task that followed such a service would move back and forth.
  const levels = treeLevels(first, surroundings).map(level =>
    level.serviceIds?.every(counts) === false ? { ...level, isVolatile: true } : level,
  )
  const filters = createFilters(first, surroundings)
  const scorer = new BalanceScorer(first.serviceId, levels)
  const places = [...loads].map(load => ({
    load,
    paths: pathsOf(load, levels),
    total: [...load.services()].reduce((sum, [id, count]) => sum + (counts(id) ? count : 0), 0),
  }))
  for (const place of places) scorer.count(place)
  const candidates = places.filter(({ load }) => isOpen(load) && isFit(filters, load))
  const best = bestByBranch(candidates, scorer)
  const byNode = new Map(tasks.map(task => [task.nodeId, task]))
  // `gain` is the growth of the imbalance, so the most negative one wins.
  let found: { readonly from: Place; readonly to: Place; readonly gain: readonly number[] } | undefined
  for (const from of places) {
    if (!byNode.has(from.load.node.id)) continue
    for (const path of from.paths) {
      const to = best.get(path)
      if (to === undefined || to === from) continue
      const gain = scorer.change(from, to)
      if (compare(gain, found?.gain ?? []) < 0) found = { from, to, gain }
    }
  }
  const task = found === undefined ? undefined : byNode.get(found.from.load.node.id)
  return found === undefined || task === undefined
    ? undefined
    : { task, nodeId: found.to.load.node.id, reason: reasonOf(found.from.load, found.to.load, first.serviceId) }
}

function pathsOf(load: NodeLoad, levels: readonly TreeLevel[]): readonly string[] {
  const paths = ['']
  for (const { branchOf } of levels) paths.push(`${paths.at(-1)}\n${branchOf(load)}`)
  return paths
}

/** For each branch, the node that the scheduler would choose. */
function bestByBranch(candidates: readonly Place[], scorer: BalanceScorer): ReadonlyMap<string, Place> {
  const best = new Map<string, Place>()
  for (const place of candidates) {
    for (const path of place.paths) {
      const other = best.get(path)
      if (other === undefined || compare(scorer.weight(place), scorer.weight(other)) < 0) best.set(path, place)
    }
  }
  return best
}

/** Compares nodes for a task of one service, by the most important criterion first. */
class BalanceScorer {
  readonly #serviceId: string
  readonly #levels: readonly TreeLevel[]
  readonly #tasks = new Map<string, number>()

  constructor(serviceId: string, levels: readonly TreeLevel[]) {
    this.#serviceId = serviceId
    this.#levels = levels
  }

  count({ load, paths }: Place): void {
    const tasks = load.tasksOfService(this.#serviceId)
    if (tasks > 0) for (const path of paths) this.#tasks.set(path, (this.#tasks.get(path) ?? 0) + tasks)
  }

  weight(place: Place): readonly number[] {
    const { load } = place
    return [
      ...this.#levels.map((_, at) => this.#branchWeight(place, at)),
      load.tasksOfService(this.#serviceId),
      place.total,
    ]
  }

  /** The growth of the sum of squares, for each criterion, if a task moves from one node to the other. */
  change(from: Place, to: Place): readonly number[] {
    const branches = this.#levels.map(({ preferred, isVolatile = false }, at) => {
      if (from.paths[at + 1] === to.paths[at + 1]) return 0
      const difference = this.#branchWeight(to, at) - this.#branchWeight(from, at)
      if (preferred === undefined) return 2 * (difference + 1)
      return isVolatile ? Math.max(0, difference) : difference
    })
    const nodes = to.load.tasksOfService(this.#serviceId) - from.load.tasksOfService(this.#serviceId) + 1
    return [...branches, 2 * nodes, 2 * (to.total - from.total + 1)]
  }

  /**
   * The number of the service's tasks in the node's branch at a level. If the level has a preferred branch: 0 if the
   * node is in it, else 1.
   */
  #branchWeight({ paths }: Place, at: number): number {
    const path = paths[at + 1] ?? ''
    const preferred = this.#levels[at]?.preferred
    return preferred === undefined ? (this.#tasks.get(path) ?? 0) : Number(!path.endsWith(`\n${preferred}`))
  }
}

/** Compares by the first number that differs; a missing one is 0. */
function compare(a: readonly number[], b: readonly number[]): number {
  for (let at = 0; at < Math.max(a.length, b.length); at++) {
    const difference = (a[at] ?? 0) - (b[at] ?? 0)
    if (difference !== 0) return difference
  }
  return 0
}

function reasonOf(from: NodeLoad, to: NodeLoad, serviceId: string): string {
  const name = ({ node }: NodeLoad): string => node.description?.hostname || node.id
  const describe = (load: NodeLoad): string =>
    `${name(load)} has ${load.tasksOfService(serviceId)} tasks of the service and ${load.tasksTotal} in all`
  return `rebalanced: ${describe(from)}, ${describe(to)}`
}
