/** A restored state may be wrong about where its cluster volumes are attached: they can have moved since the backup. */
import { make } from '../../src/api/codec/codec.ts'
import { isSingleNode } from '../../src/api/csi/volume-access.ts'
import type { Publication } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume, Task } from '../../src/api/generated/objects.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { nodePluginOf } from '../store/cluster-volume-users.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'

/** Time for a node that has reconnected to report the tasks that it no longer runs. */
const REPORT_MS = 10_000

/**
 * After a cluster restore, asks every node that could have a cluster volume to unmount it. A node does so only once no
 * container uses it.
 */
export function recallClusterVolumes(tx: StoreTx, nowMs: number): void {
  for (const volume of tx.list('clustervolume').filter(({ info }) => info !== undefined)) {
    let { lastPublication } = volume
    const possible = tx.list('node').flatMap(node => {
      const plugin = nodePluginOf(node, volume)
      if (plugin === undefined || volume.publications.some(({ nodeId }) => nodeId === node.id)) return []
      return make('Publication', { number: ++lastPublication, nodeId: node.id, csiNodeId: plugin.nodeId })
    })
    const publications = [...volume.publications, ...possible].map((one): Publication => ({
      ...one,
      state: 'pending-node-unpublish',
    }))
    tx.update('clustervolume', { ...volume, publications, lastPublication, restoredAtMs: nowMs })
  }
}

/** Cancels the recall on nodes where a task from before the backup still runs: the volume has not moved. */
export function confirmPublications(
  view: StoreView,
  volume: ClusterVolume,
  users: readonly Task[],
  nowMs: number,
): ClusterVolume {
  const { restoredAtMs, publications, spec } = volume
  if (restoredAtMs === undefined) return volume
  if (publications.every(({ state }) => state === 'published')) return { ...volume, restoredAtMs: undefined }
  const stayed = publications.filter(({ nodeId, state, error }) => {
    const { status, readySinceMs = 0 } = view.get('node', nodeId) ?? {}
    const hasReported = status?.state === 'ready' && readySinceMs > restoredAtMs && nowMs >= readySinceMs + REPORT_MS
    const isUsed = users.some(task => task.nodeId === nodeId && stateOf(task) === 'running')
    return state === 'pending-node-unpublish' && error === '' && hasReported && isUsed
  })
  if (stayed.length === 0) return volume
  const kept = isSingleNode(spec?.access) ? stayed : publications
  return { ...volume, publications: kept.map(one => (stayed.includes(one) ? { ...one, state: 'published' } : one)) }
}
