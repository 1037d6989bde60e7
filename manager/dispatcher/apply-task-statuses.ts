import { isDeepStrictEqual } from 'node:util'
import type { TaskStatusUpdate } from '../../src/api/generated/dispatcher.ts'
import type { Task, TaskStatus } from '../../src/api/generated/objects.ts'
import { compareTaskStates, stateOf } from '../../src/api/swarm/task-state.ts'
import type { Cancellation } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { ObjectStore, StoreTx } from '../store/object-store.ts'
import { withStatus } from '../store/verdict.ts'

/** Statuses written in one transaction. */
const STATUSES_PER_WRITE_MAX = 500

/** The manager that applies the statuses, and the time of its clock. */
export interface AppliedBy {
  readonly managerId: string
  readonly nowMs: number
}

export interface TaskStatusParts {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly managerId: string
}

/**
 * Stores the statuses that a node reports. They are durable when it resolves; the store writes those of many nodes as
 * one log entry (D-132).
 * @throws ShoalError `foreign-task` (permission-denied) if a task is assigned to another node
 */
export async function writeTaskStatuses(
  { store, clock, managerId }: TaskStatusParts,
  nodeId: string,
  updates: readonly TaskStatusUpdate[],
  cancellation: Cancellation,
): Promise<void> {
  const view = store.view()
  const foreign = updates.find(({ taskId }) => (view.get('task', taskId)?.nodeId ?? nodeId) !== nodeId)
  if (foreign !== undefined)
    throw new ShoalError(
      'permission-denied',
      'foreign-task',
      `task ${foreign.taskId} is not assigned to node ${nodeId}`,
    )
  for (let at = 0; at < updates.length; at += STATUSES_PER_WRITE_MAX) {
    const slice = updates.slice(at, at + STATUSES_PER_WRITE_MAX)
    const by = { managerId, nowMs: clock.nowMs() }
    await store.update(tx => applyTaskStatuses(tx, nodeId, slice, by), cancellation)
  }
}

/**
 * Applies the statuses that a node reports. A task's state only moves forward, so an earlier state that arrives late is
 * dropped. Unknown tasks, and tasks of other nodes, are skipped.
 */
export function applyTaskStatuses(
  tx: StoreTx,
  nodeId: string,
  updates: readonly TaskStatusUpdate[],
  by: AppliedBy,
): void {
  for (const { taskId, status } of updates) {
    const task = tx.get('task', taskId)
    if (task === undefined || task.nodeId !== nodeId || status === undefined || !isNewStatus(task, status)) continue
    // The time says since when a task runs, which a report of fetched images or of assets does not change.
    const { fetched, assets } = status
    const held = task.status && { ...task.status, ...(fetched && { fetched }), ...(assets !== undefined && { assets }) }
    const isOnlyNote = held !== undefined && !isNewStatus({ ...task, status: held }, status)
    const applied = isOnlyNote ? held : { ...status, appliedAtMs: by.nowMs, appliedBy: by.managerId }
    tx.update('task', withStatus(task, applied))
  }
}

function isNewStatus(task: Task, status: TaskStatus): boolean {
  const order = compareTaskStates(stateOf(task), status.state)
  if (order !== 0) return order < 0
  const { appliedAtMs: _at, appliedBy: _by, ...held } = task.status ?? status
  const { appliedAtMs: _newAt, appliedBy: _newBy, ...reported } = status
  return !isDeepStrictEqual(held, reported)
}
