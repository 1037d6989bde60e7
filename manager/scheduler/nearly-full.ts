import type { Task } from '../../src/api/generated/objects.ts'
import { isOneOff } from '../../src/api/swarm/one-off.ts'
import type { StoreView } from '../store/object-store.ts'
import { onNodes, type Filter } from './filter.ts'
import type { NodeLoad } from './node-load.ts'

export const NEARLY_FULL_FILTER = 'disk-space'

export function nearlyFullFilter(): Filter {
  return {
    name: NEARLY_FULL_FILTER,
    isFit: load => !isNearlyFull(load),
    explain: onNodes('disk nearly full on'),
    lacks: ({ node }) => [{ reason: node.description?.diskPressure?.reason ?? '' }],
  }
}

/**
 * Identifies tasks that replace another. They may go to a node with a nearly full disk if they fit nowhere else.
 * Otherwise a crash, update or reboot would end a service that is bound to its node, while there is still room to run
 * it.
 */
export class Replacements {
  readonly #view: StoreView
  /** By service: the slots in which a task has run. */
  readonly #slots = new Map<string, ReadonlySet<number | string>>()

  constructor(view: StoreView) {
    this.#view = view
  }

  /**
   * Whether the task replaces another. Also checks the slot's history, because scheduled runs and the global tasks of a
   * node that was down name no predecessor.
   */
  has(task: Task): boolean {
    // One-off tasks get the same exemption: one may be the cleanup that frees space in a volume.
    if (isOneOff(task)) return true
    return (task.restart?.predecessorId ?? '') !== '' || this.#slotsOf(task.serviceId).has(slotOf(task))
  }

  #slotsOf(serviceId: string): ReadonlySet<number | string> {
    const known = this.#slots.get(serviceId)
    if (known !== undefined) return known
    const tasks = this.#view.tasksOfService(serviceId)
    const slots = new Set(tasks.filter(({ status }) => status?.container !== undefined).map(slotOf))
    this.#slots.set(serviceId, slots)
    return slots
  }
}

function slotOf({ slot, nodeId }: Task): number | string {
  return slot === 0 ? nodeId : slot
}

export function isNearlyFull({ node }: NodeLoad): boolean {
  return node.description?.diskPressure?.isNearlyFull === true
}

/** The filters without the disk space check, for a replacement that fits on no other node. */
export function allowingNearlyFull(filters: readonly Filter[]): readonly Filter[] {
  return filters.filter(({ name }) => name !== NEARLY_FULL_FILTER)
}
