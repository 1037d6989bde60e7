import { isTaskLive } from '../../src/api/swarm/task-state.ts'
import { orphaned } from '../store/node-status.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'

const ORPHAN_AFTER_MS = 24 * 3_600_000
const MESSAGE = 'Task orphaned: its node has been down for 24 hours'

/**
 * Marks the tasks of a node that has been down for a day as orphaned, which frees their addresses and ports. Key: a
 * node id.
 */
export class TaskOrphaner implements Reconciler {
  readonly name = 'task-orphaner'

  keys(view: StoreView): Iterable<string> {
    return view
      .list('node')
      .filter(node => node.status?.state === 'down')
      .map(node => node.id)
  }

  keysOf(change: StoreChange): Iterable<string> {
    return change.kind === 'node' && change.action !== 'remove' && change.object.status?.state === 'down'
      ? [change.object.id]
      : []
  }

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const node = view.get('node', key)
    if (node?.status?.state !== 'down' || node.downSinceMs === 0) return { writes: [] }
    const dueMs = node.downSinceMs + ORPHAN_AFTER_MS
    if (nowMs < dueMs) return { writes: [], wakeAtMs: dueMs }
    const live = view.tasksOfNode(key).filter(isTaskLive)
    return { writes: live.map(task => ({ action: 'update', kind: 'task', object: orphaned(task, nowMs, MESSAGE) })) }
  }
}
