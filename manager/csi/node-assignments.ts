import { make } from '../../src/api/codec/codec.ts'
import type {
  PollAssignmentsResponse,
  Publication,
  ReportVolumeRequest,
} from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume, Secret } from '../../src/api/generated/objects.ts'
import { isTaskDesired, occupiesNode } from '../../src/api/swarm/task-state.ts'
import { clusterVolumeIdsOf } from '../store/cluster-volume-users.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'

const ERROR_LENGTH_MAX = 600

/** The volumes that a node may mount or has to unmount. */
export function assignmentsOf(view: StoreView, nodeId: string): PollAssignmentsResponse {
  const onThisNode = view.list('clustervolume').flatMap(volume => {
    const publication = volume.publications.find(one => one.nodeId === nodeId && isKnownToNode(one))
    return publication === undefined ? [] : { volume, publication, taskIds: startableTasks(view, nodeId, volume.id) }
  })
  const versions = onThisNode.flatMap(({ volume, taskIds }) => [
    `${volume.id}@${volume.meta?.version ?? 0}`,
    ...secretsOf(view, volume).map(([, secret]) => secret.id),
    ...taskIds,
  ])
  return {
    revision: `${onThisNode.length} ${versions.join(' ')}`,
    assignments: onThisNode.map(({ volume, publication, taskIds }) =>
      make('VolumeAssignment', {
        id: volume.id,
        driver: volume.spec?.driver?.name,
        access: volume.spec?.access,
        info: volume.info,
        publication,
        taskIds,
        claim: volume.claim?.nodeId === nodeId ? volume.claim : undefined,
        secrets: publication.state === 'published' ? secretValuesOf(view, volume) : {},
      }),
    ),
  }
}

/** Stores a node's report. Ignores reports about an earlier publication or claim, or about another node's. */
export function storeReport(tx: StoreTx, nodeId: string, report: ReportVolumeRequest): void {
  const volume = tx.get('clustervolume', report.id)
  const onThisNode = volume?.publications.find(one => one.number === report.publication && one.nodeId === nodeId)
  if (volume === undefined || onThisNode === undefined || !isKnownToNode(onThisNode)) return
  const error = report.error?.slice(0, ERROR_LENGTH_MAX) ?? onThisNode.error
  const isUnmounted = report.isUnmounted && onThisNode.state === 'pending-node-unpublish'
  // The claim names the one task that may use or write the volume. A revoked one lasts until its container has stopped.
  const { claim } = volume
  const isStopped = claim?.isRevoked === true && claim.nodeId === nodeId && claim.taskId === report.stoppedTaskId
  if (!isUnmounted && !isStopped && error === onThisNode.error) return
  const next: Publication = isUnmounted
    ? { ...onThisNode, state: 'pending-controller-unpublish', error: '' }
    : { ...onThisNode, error }
  tx.update('clustervolume', {
    ...volume,
    publications: volume.publications.map(one => (one === onThisNode ? next : one)),
    claim: isStopped ? undefined : claim,
  })
}

/**
 * The tasks that may start with the volume. A task can reach its node before the node learns that a publication has
 * ended. If it started on that stale assignment, the node could never unmount the volume.
 */
function startableTasks(view: StoreView, nodeId: string, volumeId: string): readonly string[] {
  return view
    .tasksOfNode(nodeId)
    .filter(task => isTaskDesired(task) && occupiesNode(task) && clusterVolumeIdsOf(task).includes(volumeId))
    .map(({ id }) => id)
}

function isKnownToNode({ state }: Publication): boolean {
  return state === 'published' || state === 'pending-node-unpublish'
}

/** The newest versions of a volume's secrets, by the plugin's keys. */
function secretsOf(view: StoreView, { spec }: ClusterVolume): readonly (readonly [key: string, Secret])[] {
  return Object.entries(spec?.secrets ?? {}).flatMap(([key, name]) => {
    const secret = view.findByName('secret', name)
    return secret === undefined ? [] : [[key, secret] as const]
  })
}

/** The volume's secrets as the key-value map that CSI requests take. */
export function secretValuesOf(view: StoreView, volume: ClusterVolume): Readonly<Record<string, string>> {
  return Object.fromEntries(
    secretsOf(view, volume).map(([key, { spec }]) => [key, Buffer.from(spec?.data ?? []).toString('utf8')]),
  )
}
