import type { Task } from '../../src/api/generated/objects.ts'
import { occupiesNode } from '../../src/api/swarm/task-state.ts'

/**
 * Networks used by the tasks of each node. Cached by task list: a view returns the same list until one of its tasks
 * changes, so of thousands of nodes only a few are computed again.
 */
export class UsedNetworks {
  readonly #known = new WeakMap<readonly Task[], ReadonlySet<string>>()

  of(tasks: readonly Task[]): ReadonlySet<string> {
    let ids = this.#known.get(tasks)
    if (ids === undefined) {
      const attached = tasks.filter(task => task.networks.length > 0 && occupiesNode(task))
      ids = new Set(attached.flatMap(task => task.networks.map(({ networkId }) => networkId)))
      this.#known.set(tasks, ids)
    }
    return ids
  }
}
