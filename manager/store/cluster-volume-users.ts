import { findPlugin } from '../../src/api/csi/volume-access.ts'
import type { NodePluginInfo, Publication } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume, Node, Task } from '../../src/api/generated/objects.ts'
import { isTaskDesired, occupiesNode } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from './object-store.ts'

/**
 * Whether the task keeps its cluster volumes on its node. A task that should stop on an unreachable node does not: the
 * node is asked to unmount the volumes, which stay published until it has.
 */
export function keepsClusterVolumes(view: StoreView, task: Task): boolean {
  if (task.clusterVolumes === undefined || !occupiesNode(task)) return false
  return isTaskDesired(task) || view.get('node', task.nodeId)?.status?.state === 'ready'
}

export function clusterVolumeIdsOf(task: Task): readonly string[] {
  return task.clusterVolumes?.mounts.map(({ volumeId }) => volumeId) ?? []
}

/** The tasks that keep the volume on their nodes. */
export function usersOf(view: StoreView, volumeId: string): readonly Task[] {
  return view.tasksOfClusterVolume(volumeId).filter(task => keepsClusterVolumes(view, task))
}

export function nodePluginOf(node: Node | undefined, volume: ClusterVolume): NodePluginInfo | undefined {
  return findPlugin(node?.description?.csi?.nodes, volume.spec?.driver?.name)
}

export function volumeNameOf(volume: ClusterVolume): string {
  return volume.spec?.annotations?.name ?? volume.id
}

export function hostnameIn(view: StoreView, nodeId: string): string {
  return view.get('node', nodeId)?.description?.hostname || nodeId
}

/** Why a publication keeps the volume from other nodes, as the end of a sentence about the volume. */
export function describeHolder(view: StoreView, { nodeId, error }: Pick<Publication, 'nodeId' | 'error'>): string {
  const name = hostnameIn(view, nodeId)
  if (view.get('node', nodeId)?.status?.state === 'down')
    return `is still published on node ${name}, which is down: if it is switched off, run "docker node rm ${name}"`
  return `is still published on node ${name}${error === '' ? '' : `: ${error}`}`
}
