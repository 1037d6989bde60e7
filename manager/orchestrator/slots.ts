import type { Task } from '../../src/api/generated/objects.ts'
import { occupiesSlot } from '../../src/api/swarm/task-state.ts'
import type { ServicePlan } from './service-plan.ts'

/**
 * Tasks that share a slot: those of one service with the same number, or on the same node. Tasks to be removed do not
 * count.
 */
export interface Slot {
  readonly number: number
  /** The node of a global slot, "" for a replicated one. */
  readonly nodeId: string
  /** Oldest first. */
  readonly tasks: readonly Task[]
  /**
   * Tasks with desired state up to running, oldest first. More than one only while one replaces another.
   */
  readonly live: readonly Task[]
}

/** Slots in order of number, or of node id. */
export function groupSlots(tasks: Iterable<Task>, by: 'number' | 'node'): Slot[] {
  const groups = new Map<number | string, Task[]>()
  for (const task of tasks) {
    if (task.desiredState === 'remove') continue
    const key = by === 'number' ? task.slot : task.nodeId
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [task])
    else group.push(task)
  }
  return [...groups].map(([key, group]) => slotOf(group, by === 'node' ? String(key) : '')).sort(compareSlots)
}

export function slotOf(group: Task[], nodeId: string): Slot {
  const tasks = group.length === 1 ? group : group.sort(compareAge)
  return {
    number: tasks[0]?.slot ?? 0,
    nodeId,
    tasks,
    live: tasks.every(occupiesSlot) ? tasks : tasks.filter(occupiesSlot),
  }
}

function compareSlots(a: Slot, b: Slot): number {
  return a.number - b.number || (a.nodeId < b.nodeId ? -1 : a.nodeId > b.nodeId ? 1 : 0)
}

/**
 * Older tasks first. A task that is not stored yet is the youngest; within the same millisecond the predecessor is
 * older.
 */
function compareAge(a: Task, b: Task): number {
  const aMs = a.meta?.createdAtMs || Infinity
  const bMs = b.meta?.createdAtMs || Infinity
  if (aMs !== bMs) return aMs < bMs ? -1 : 1
  if (b.restart?.predecessorId === a.id) return -1
  if (a.restart?.predecessorId === b.id) return 1
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0
}

export function youngest(slot: Slot): Task | undefined {
  return slot.tasks.at(-1)
}

/** The slot's live task of the service's present version. */
export function currentTaskOf(plan: ServicePlan, { live }: Slot): Task | undefined {
  return live.findLast(task => !plan.isDirty(task))
}

/** Whether a live task of the slot has an earlier version, or else its last task had one. */
export function hasOutdatedTask(plan: ServicePlan, { live, tasks }: Slot): boolean {
  return (live.length > 0 ? live : tasks.slice(-1)).some(task => plan.isDirty(task))
}

/** Whether the slot is on a paused node, where a global service neither restarts nor updates its task. */
export function isPaused(plan: ServicePlan, { nodeId }: Slot): boolean {
  return nodeId !== '' && plan.node(nodeId)?.spec?.availability === 'pause'
}
