import type { StoreChange, StoreView } from '../../../../manager/store/object-store.ts'
import type { Decision, Reconciler } from '../../../../manager/store/reconciler.ts'
import { volumesOfTask } from '../../../../manager/store/volume-records.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { isOneOff, ONE_OFF_LEASE_MS } from '../../../api/swarm/one-off.ts'
import { isAtMost, isTaskDesired, stateOf } from '../../../api/swarm/task-state.ts'

/**
 * Removes one-off tasks whose client's lease has expired, unless their command is running without a TTY (D-864). Also
 * stops tasks whose volumes have moved to another node. Keyed by task id.
 */
export class OneOffReaper implements Reconciler {
  readonly name = 'one-off-reaper'
  /** Time of the last lease renewal, by task id. Not persisted: a new leader grants each client a full lease. */
  readonly #renewedMs = new Map<string, number>()

  renew(id: string, nowMs: number): void {
    this.#renewedMs.set(id, nowMs)
  }

  keys(view: StoreView): Iterable<string> {
    return view
      .tasksWithoutService()
      .filter(isOneOff)
      .map(({ id }) => id)
  }

  keysOf(change: StoreChange): Iterable<string> {
    if (change.kind === 'volume') return [...this.#renewedMs.keys()]
    return change.kind === 'task' && isOneOff(change.object) ? [change.object.id] : []
  }

  decide(view: StoreView, id: string, nowMs: number): Decision {
    const task = view.get('task', id)
    if (task === undefined) this.#renewedMs.delete(id)
    if (task === undefined || task.desiredState === 'remove') return { writes: [] }
    if (isTaskDesired(task) && hasVolumeMovedAway(view, task)) return desiredStateDecision(task, 'shutdown')
    if (!this.#renewedMs.has(id)) this.renew(id, nowMs)
    if (!isRemovedOnLeaseExpiry(task)) return { writes: [] }
    const endMs = (this.#renewedMs.get(id) ?? nowMs) + ONE_OFF_LEASE_MS
    return nowMs < endMs ? { writes: [], wakeAtMs: endMs } : desiredStateDecision(task, 'remove')
  }
}

/**
 * Whether the task is removed when its lease expires. A pending task must not start hours later with nobody watching,
 * and a finished task is kept only so that its client can read the exit status.
 */
function isRemovedOnLeaseExpiry(task: Task): boolean {
  const state = stateOf(task)
  if (task.spec?.container?.tty === true || isAtMost(state, 'ready')) return true
  return state === 'starting' ? task.status?.err !== '' : state !== 'running'
}

/** Whether a volume of the task has moved to another node, as after a failover or a restore. */
function hasVolumeMovedAway(view: StoreView, task: Task): boolean {
  return volumesOfTask(view, task).some(volume => volume.nodeId !== task.nodeId || volume.move?.phase === 'finishing')
}

function desiredStateDecision(task: Task, desiredState: 'shutdown' | 'remove'): Decision {
  return { writes: [{ action: 'update', kind: 'task', object: { ...task, desiredState } }] }
}
