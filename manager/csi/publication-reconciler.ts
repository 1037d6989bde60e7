import { make } from '../../src/api/codec/codec.ts'
import { isSingleNode, needsClaim } from '../../src/api/csi/volume-access.ts'
import type { Publication, VolumeClaim } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume, Task, TaskStatus } from '../../src/api/generated/objects.ts'
import { isStarted, isTaskDesired, stateOf } from '../../src/api/swarm/task-state.ts'
import {
  clusterVolumeIdsOf,
  describeHolder,
  nodePluginOf,
  usersOf,
  volumeNameOf,
} from '../store/cluster-volume-users.ts'
import type { StoreChange, StoreView, StoreWrite } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'
import { confirmPublications } from './restored-volumes.ts'

/** An unused volume stays published this long, so that a restart or update on the same node does not detach it. */
export const LINGER_MS = 2_000
const TASK_WRITES_MAX = 200

/**
 * Decides to which nodes a cluster volume is published, and which task holds its claim: the exclusive right to use or
 * write it. Guarantees, whatever the scheduler assigns: a single-node volume is usable on at most one node, and a
 * publication or claim that a node may have seen ends only with the node's report or its removal from the cluster. Key:
 * a volume's id.
 */
export class PublicationReconciler implements Reconciler {
  readonly name = 'publications'

  keys(view: StoreView): Iterable<string> {
    return new Set([...view.list('clustervolume').map(({ id }) => id), ...view.clusterVolumesWithTasks()])
  }

  keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    if (change.kind === 'clustervolume') return [change.object.id]
    if (change.kind === 'task') return clusterVolumeIdsOf(change.object)
    if (change.kind !== 'node') return []
    const volumes = view.list('clustervolume')
    if (volumes.length === 0) return []
    const nodeId = change.object.id
    return [
      ...volumes.filter(volume => volume.publications.some(one => one.nodeId === nodeId)).map(({ id }) => id),
      ...view.tasksOfNode(nodeId).flatMap(clusterVolumeIdsOf),
    ]
  }

  decide(view: StoreView, key: string, nowMs: number): Decision {
    const before = view.get('clustervolume', key)
    const users = usersOf(view, key)
    const volume = before && nextVolume(view, confirmPublications(view, before, users, nowMs), users, nowMs)
    const tasks = changedTasks(view, volume, users, nowMs)
    const writes = tasks
      .slice(0, TASK_WRITES_MAX)
      .map((object): StoreWrite => ({ action: 'update', kind: 'task', object }))
    if (volume !== undefined && volume !== before)
      writes.push({ action: 'update', kind: 'clustervolume', object: volume })
    const idle = (volume?.publications ?? []).filter(one => one.state === 'published' && one.idleSinceMs > 0)
    if (tasks.length > TASK_WRITES_MAX) return { writes, wakeAtMs: nowMs }
    if (volume?.restoredAtMs !== undefined) return { writes, wakeAtMs: nowMs + LINGER_MS }
    return idle.length === 0
      ? { writes }
      : { writes, wakeAtMs: Math.min(...idle.map(one => one.idleSinceMs)) + LINGER_MS }
  }
}

/** @returns the same object if nothing changes */
function nextVolume(view: StoreView, volume: ClusterVolume, users: readonly Task[], nowMs: number): ClusterVolume {
  const usedOn = new Set(users.map(task => task.nodeId))
  if (volume.claim !== undefined) usedOn.add(volume.claim.nodeId)
  const isDown = (nodeId: string): boolean => view.get('node', nodeId)?.status?.state === 'down'
  const publications = volume.publications.map(one => {
    if (view.get('node', one.nodeId) === undefined) return moveTo(one, 'pending-controller-unpublish')
    // Skip the linger time: a node that is shutting down has only seconds to release the claim and unmount.
    if (isDown(one.nodeId) && !users.some(task => task.nodeId === one.nodeId)) return releaseUnused(one, nowMs, 0)
    if (!usedOn.has(one.nodeId)) return releaseUnused(one, nowMs, LINGER_MS)
    return one.idleSinceMs === 0 || one.state !== 'published' ? one : { ...one, idleSinceMs: 0 }
  })
  const isUsable = volume.info !== undefined && !volume.isRemoved && volume.spec?.availability !== 'drain'
  const desiredUsers = isUsable && volume.restoredAtMs === undefined ? users.filter(isTaskDesired) : []
  let { lastPublication } = volume
  for (const nodeId of new Set(desiredUsers.map(task => task.nodeId))) {
    const plugin = nodePluginOf(view.get('node', nodeId), volume)
    // Compare CSI node ids: a host that rejoins the cluster gets a new node id, but keeps its CSI one.
    const isDetaching = (one: Publication): boolean =>
      one.csiNodeId === plugin?.nodeId && one.state === 'pending-controller-unpublish'
    const isBlocked = publications.some(
      one => one.nodeId === nodeId || isDetaching(one) || isSingleNode(volume.spec?.access),
    )
    if (!isBlocked && plugin !== undefined)
      publications.push(make('Publication', { number: ++lastPublication, nodeId, csiNodeId: plugin.nodeId }))
  }
  const claim = keptClaim(volume.claim, publications, users) ?? newClaim(volume, publications, desiredUsers)
  if (claim === volume.claim && publications.every((one, at) => one === volume.publications[at])) return volume
  return { ...volume, publications, lastPublication, claim }
}

function releaseUnused(publication: Publication, nowMs: number, lingerMs: number): Publication {
  // The node has not seen this publication, but a ControllerPublishVolume may have taken effect.
  if (publication.state === 'pending-publish') return moveTo(publication, 'pending-controller-unpublish')
  if (publication.state !== 'published') return publication
  const idleSinceMs = publication.idleSinceMs || nowMs
  if (nowMs >= idleSinceMs + lingerMs) return moveTo({ ...publication, idleSinceMs }, 'pending-node-unpublish')
  return publication.idleSinceMs === 0 ? { ...publication, idleSinceMs } : publication
}

function moveTo(publication: Publication, state: Publication['state']): Publication {
  return publication.state === state ? publication : { ...publication, state, error: '' }
}

/**
 * Keeps a claim whose task has ended, marked as revoked. Task state does not prove that the container has stopped,
 * because managers also reject, orphan and remove tasks.
 */
function keptClaim(
  claim: VolumeClaim | undefined,
  publications: readonly Publication[],
  users: readonly Task[],
): VolumeClaim | undefined {
  if (claim === undefined || !publications.some(({ nodeId }) => nodeId === claim.nodeId)) return undefined
  return claim.isRevoked || users.some(({ id }) => id === claim.taskId) ? claim : { ...claim, isRevoked: true }
}

function newClaim(
  volume: ClusterVolume,
  publications: readonly Publication[],
  desiredUsers: readonly Task[],
): VolumeClaim | undefined {
  const task = desiredUsers.find(
    ({ nodeId, clusterVolumes }) =>
      clusterVolumes?.mounts.some(
        one => one.volumeId === volume.id && needsClaim(volume.spec?.access, one.readOnly),
      ) === true && publications.some(one => one.nodeId === nodeId && one.state === 'published'),
  )
  return task === undefined ? undefined : { taskId: task.id, nodeId: task.nodeId, isRevoked: false }
}

/**
 * Status updates for the tasks that use a volume. All are evicted when it is drained or removed, so that the
 * orchestrator replaces them. Tasks that have not started show why the volume is unavailable.
 */
function changedTasks(
  view: StoreView,
  volume: ClusterVolume | undefined,
  users: readonly Task[],
  nowMs: number,
): readonly Task[] {
  const withStatus = (task: Task, status: Partial<TaskStatus>): Task => ({
    ...task,
    status: make('TaskStatus', { ...task.status, ...status }),
  })
  // A started task is evicted rather than rejected, so that it keeps its address and ports until it has stopped. A
  // one-off task is always rejected, because no orchestrator would stop it.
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
    // Do not overwrite an error that is not about this volume, such as that of the task's other volume.
    if (shown !== '' && !shown.startsWith(prefix)) return []
    const problem = problemOf(view, volume, task.nodeId)
    const err = problem === '' ? '' : prefix + problem
    return err === shown ? [] : withStatus(task, { err })
  })
}

function problemOf(view: StoreView, volume: ClusterVolume, nodeId: string): string {
  if (nodePluginOf(view.get('node', nodeId), volume) === undefined)
    return `needs the plugin ${volume.spec?.driver?.name ?? ''}, which is not enabled on this node`
  const onThisNode = volume.publications.find(one => one.nodeId === nodeId)
  if (onThisNode !== undefined) return onThisNode.error === '' ? '' : `is not ready: ${onThisNode.error}`
  const other = volume.publications.find(({ state }) => state !== 'published') ?? volume.publications[0]
  return other === undefined ? '' : describeHolder(view, other)
}
