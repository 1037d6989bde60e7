import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskLive } from '../../src/api/swarm/task-state.ts'
import { isCuttingOver } from '../../src/api/swarm/volume/volume-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { volumesOfTask } from '../store/volume-records.ts'
import { isNodeDead } from './node-fitness.ts'

/**
 * What sticky volumes ask of a live task. 'stop': their data is leaving its node, or has left it. 'stay': it runs on,
 * also on a drained node, until the data is nearly copied.
 */
export function volumeHold(view: Pick<StoreView, 'get'>, task: Task): 'stop' | 'stay' | undefined {
  if (task.volumes === undefined || !isTaskLive(task)) return undefined
  const volumes = volumesOfTask(view, task)
  if (volumes.some(volume => isCuttingOver(volume) || volume.nodeId !== task.nodeId)) return 'stop'
  if (volumes.length === 0 || isNodeDead(view.get('node', task.nodeId))) return undefined
  return volumes.every(({ stuck }) => stuck === undefined) ? 'stay' : undefined
}
