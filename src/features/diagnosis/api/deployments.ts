import type { Task } from '../../../api/generated/objects.ts'
import { isTaskDesired } from '../../../api/swarm/task-state.ts'
import { originOfTask } from '../node/record-figures.ts'
import { totalOf, type TaskOrigin, type TaskSums, type Total } from '../node/sums.ts'

/** A run of tasks that were created from the same spec, with their figures. */
export interface Deployment extends Total {
  readonly atMs: number
  readonly taskIds: ReadonlySet<string>
  /** When one of its tasks was last observed; 0 if none was. */
  readonly lastSeenMs: number
}

/**
 * Groups tasks into deployments, oldest first. The nodes remember tasks that the managers have deleted, and the
 * managers know those of older nodes. The last deployment is that of the newest task that should run: one that was
 * rolled back before it replaced anything is left out.
 */
export function deploymentsOf(kept: readonly TaskSums[], tasks: readonly Task[]): readonly Deployment[] {
  const origins = new Map<string, TaskOrigin>()
  for (const { key, origin } of [...tasks.map(task => ({ key: task.id, origin: originOfTask(task) })), ...kept])
    if (origin !== undefined) origins.set(key, origin)
  const runs: { readonly atMs: number; readonly taskIds: Set<string> }[] = []
  let previous: TaskOrigin | undefined
  for (const [id, origin] of [...origins].sort(([, a], [, b]) => a.createdAtMs - b.createdAtMs)) {
    if (origin.specVersion !== previous?.specVersion && origin.template !== previous?.template)
      runs.push({ atMs: origin.createdAtMs, taskIds: new Set() })
    runs.at(-1)?.taskIds.add(id)
    previous = origin
  }
  const desired = tasks.filter(isTaskDesired)
  const current = runs.findLastIndex(({ taskIds }) => desired.some(({ id }) => taskIds.has(id)))
  return (current < 0 ? runs : runs.slice(0, current + 1))
    .map(run => {
      const own = kept.filter(({ key }) => run.taskIds.has(key))
      return { ...run, ...totalOf(own), lastSeenMs: Math.max(0, ...own.map(({ lastSeenMs }) => lastSeenMs)) }
    })
    .filter(({ lastSeenMs }, at, all) => lastSeenMs > 0 || at === all.length - 1)
}
