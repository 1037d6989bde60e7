import { make } from '../../src/api/codec/codec.ts'
import type { ClusterVolume, Task, TaskStatus } from '../../src/api/generated/objects.ts'
import { isStarted, isTaskDesired, stateOf } from '../../src/api/swarm/task-state.ts'
import { describeHolder, nodePluginOf, volumeNameOf } from '../store/cluster-volume-users.ts'
import type { StoreView } from '../store/object-store.ts'

/**
 * Status updates for the tasks that use a volume. All are evicted when it is drained or removed, so that the
 * orchestrator replaces them. Tasks that have not started show why the volume is unavailable.
 */
export function changedTasks(
  view: StoreView,
  volume: ClusterVolume | undefined,
  users: readonly Task[],
  nowMs: number,
): readonly Task[] {
  const withStatus = (task: Task, status: Partial<TaskStatus>): Task => ({
    ...task,
    status: make('TaskStatus', { ...task.status, ...status }),
  })
  // A started task keeps its address and ports until it has stopped. No orchestrator would stop a one-off task.
  const reject = (task: Task, err: string): Task | [] => {
    if (task.eviction?.isUrgent === true) return []
    if (isStarted(task) && task.serviceId !== '') return { ...task, eviction: { reason: err, isUrgent: true } }
    return withStatus(task, {
      state: 'rejected',
      message: 'task rejected',
      err,
      timestampMs: nowMs,
      appliedAtMs: nowMs,
    })
  }
  return users.filter(isTaskDesired).flatMap(task => {
    if (volume === undefined || volume.isRemoved) return reject(task, 'its cluster volume was removed')
    const prefix = `volume ${volumeNameOf(volume)} `
    if (volume.spec?.availability === 'drain') return reject(task, `${prefix}is drained`)
    if (stateOf(task) === 'running') return []
    const shown = task.status?.err ?? ''
    // The problem of another volume is shown until it is solved.
    if (shown !== '' && !shown.startsWith(prefix)) return []
    const problem = problemOf(view, volume, task.nodeId)
    const err = problem === '' ? '' : prefix + problem
    return err === shown ? [] : withStatus(task, { err })
  })
}

function problemOf(view: StoreView, volume: ClusterVolume, nodeId: string): string {
  if (nodePluginOf(view.get('node', nodeId), volume) === undefined)
    return `needs the plugin ${volume.spec?.driver?.name ?? ''}, which is not enabled on this node`
  const own = volume.publications.find(one => one.nodeId === nodeId)
  if (own !== undefined) return own.error === '' ? '' : `is not ready: ${own.error}`
  const other = volume.publications.find(({ state }) => state !== 'published') ?? volume.publications[0]
  return other === undefined ? '' : describeHolder(view, other)
}
