import type { Task } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'

/** Bounds the search where the task history is unlimited. */
const PREDECESSORS_MAX = 10

/** The nodes of the tasks' predecessors that have their new image, so that no registry is needed there. */
export function preparedNodes(view: StoreView, tasks: readonly Task[]): ReadonlySet<string> {
  return new Set(tasks.flatMap(task => preparedNode(view, task) ?? []))
}

function preparedNode(view: StoreView, task: Task): string | undefined {
  let before = predecessorOf(view, task)
  const fetched = before?.status?.fetched
  if (fetched?.specVersion === task.specVersion && fetched.hasImages) return before?.nodeId
  // As in a rollback: an earlier task ran the image, and the last one did not.
  for (let steps = 0; before !== undefined && steps < PREDECESSORS_MAX; steps++) {
    const hasRun = before.spec?.container?.image === task.spec?.container?.image && before.status?.state !== 'rejected'
    if (hasRun) return steps === 0 ? undefined : before.nodeId
    before = predecessorOf(view, before)
  }
  return undefined
}

function predecessorOf(view: StoreView, { restart }: Task): Task | undefined {
  return restart === undefined ? undefined : view.get('task', restart.predecessorId)
}
