import { withState } from '../../../../manager/dispatcher/node-registration.ts'
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreTx, StoreView, StoreWrite } from '../../../../manager/store/object-store.ts'
import { isNodeAway, isSameUser, userOf } from '../../../../manager/store/volume-records.ts'
import type { Node, Task, Volume, VolumeCopy } from '../../../api/generated/objects.ts'
import { isAtLeast, isTaskDesired, stateOf } from '../../../api/swarm/task-state.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import type { TargetSelector } from './choose-target.ts'
import { beginEpoch } from './transfers.ts'
import {
  groupOf,
  liveTasksOf,
  sameNameVolumeOn,
  type VolumeGroup,
} from '../../../../manager/store/groups/volume-group.ts'

/**
 * Extra wait after a lease expires. Covers the watchdog's polling interval, and the time between checking the last
 * renewal and marking the node as down.
 */
const LEASE_MARGIN_MS = 5_000

/**
 * Returns the time by which the group's node has certainly killed its containers; undefined if the node holds no lease
 * or is not down.
 * @param leadsSinceMs an earlier leader's clock may be behind this one's, so its times are not trusted
 */
export function fencedAtMs(group: VolumeGroup, node: Node | undefined, leadsSinceMs: number): number | undefined {
  if (node?.status?.state !== 'down' || group.some(({ leaseMs }) => leaseMs === undefined)) return undefined
  const leaseMs = Math.max(...group.map(volume => volume.leaseMs ?? 0))
  return Math.max(node.downSinceMs, leadsSinceMs) + leaseMs + LEASE_MARGIN_MS
}

/**
 * Why the volumes' node may still write to them; undefined if it cannot.
 * @param force the node, if it is down, is known to be off
 */
export function whyMayStillBeWritten(
  view: StoreView,
  volumes: VolumeGroup,
  { force, nowMs, leadsSinceMs }: Readonly<{ force: boolean; nowMs: number; leadsSinceMs: number }>,
): string | undefined {
  const node = view.get('node', volumes[0].nodeId)
  const writers = liveTasksOf(view, volumes).filter(task => isAtLeast(stateOf(task), 'assigned'))
  const writer = writers.find(isTaskDesired) ?? writers[0]
  if (node === undefined || writer === undefined) return undefined
  if (!isNodeAway(node)) {
    const remedy = isTaskDesired(writer) ? 'scale it to 0 first' : 'its task is stopping, so try again in a moment'
    return `service ${writer.serviceAnnotations?.name ?? ''} uses it on node ${hostOf(node)}; ${remedy}`
  }
  if (force || (fencedAtMs(groupOf(view, volumes[0]), node, leadsSinceMs) ?? Infinity) <= nowMs) return undefined
  return `node ${hostOf(node)} may only be cut off, and still write to it; make sure that it is off, then add --force`
}

/** Returns the copies that contain a consistent snapshot of every volume in the group, newest first. */
export function copiesOfWholeGroup([first, ...others]: VolumeGroup): readonly VolumeCopy[] {
  return first.copies
    .filter(({ treeId }) => others.every(({ copies }) => copies.some(copy => copy.treeId === treeId)))
    .sort((a, b) => b.atMs - a.atMs)
}

/** The newest copy whose node can run the tasks, or why there is none. */
export function chooseCopy(
  view: StoreView,
  targets: TargetSelector,
  group: VolumeGroup,
  onNodeId?: string,
): { readonly copy: VolumeCopy; readonly node: Node } | string {
  const reasons: string[] = []
  for (const copy of copiesOfWholeGroup(group)) {
    const node = view.get('node', copy.nodeId)
    if (node === undefined || (onNodeId !== undefined && node.id !== onNodeId)) continue
    const why = targets.whyNot(group, node, 'copy')
    if (why === undefined) return { copy, node }
    reasons.push(`${hostOf(node)}: ${why}`)
  }
  if (reasons.length > 0) return `no node with a copy can take it (${reasons.join('; ')})`
  return onNodeId === undefined ? 'it has no copy' : 'that node has no copy of it'
}

/**
 * Returns the writes that fail the volumes over to a node, abandoning their current data.
 * @param copy the standby copy to continue from; undefined to start empty
 */
export function failoverWrites(
  view: StoreView,
  volumes: readonly Volume[],
  { node, copy }: { readonly node: Node; readonly copy?: VolumeCopy },
  nowMs: number,
): readonly StoreWrite[] {
  const host = volumes[0]?.hostname ?? ''
  const origin =
    copy === undefined
      ? `started empty on request; the data on node ${host} was given up`
      : `continued from the copy of ${timeText(copy.atMs)}; what was written on node ${host} after that is lost`
  const epoch = { node, treeId: copy?.treeId ?? '', origin, keepsCopies: copy !== undefined, nowMs }
  const note = `volume ${volumes.map(volumeName).join(', ')} ${origin}`
  // Report the data loss on the tasks: as the error of the old node's last task, and as the pending task's message.
  const users = volumes.flatMap(volume => volume.users)
  const waiting = [...view.waitingTasks('pending')].filter(task => users.some(user => isSameUser(user, userOf(task))))
  const noted = [...liveTasksOf(view, volumes), ...waiting]
  const leftovers = volumes.flatMap(volume => sameNameVolumeOn(view, volume, node.id) ?? [])
  const next = (volume: Volume): Volume => {
    const { nodeId, hostname } = volume
    const failover = { atMs: nowMs, nodeId, hostname, epoch: dataEpoch(volume), copyAtMs: copy?.atMs ?? 0 }
    return { ...beginEpoch(volume, epoch), ...(volume.hasData && { failover }) }
  }
  return [
    ...leftovers.map(({ id }) => ({ action: 'remove', kind: 'volume', id }) as const),
    ...volumes.map(volume => ({ action: 'update', kind: 'volume', object: next(volume) }) as const),
    ...noted.map(task => taskNoteWrite(task, note)),
  ]
}

function taskNoteWrite(task: Task, note: string): StoreWrite {
  return { action: 'update', kind: 'task', object: { ...task, volumes: { ids: task.volumes?.ids ?? [], note } } }
}

/** Ends the wait for a node that has not been seen since a restore, once a user has taken a volume from it. */
export function giveUpNode(tx: StoreTx, nodeId: string, nowMs: number): void {
  const node = tx.get('node', nodeId)
  if (node === undefined || node.status?.state === 'down' || !isNodeAway(node)) return
  const status = { addr: '', ...node.status, state: 'down', message: 'given up after a restore' } as const
  tx.update('node', { ...withState(node, status, nowMs), expectedUntilMs: 0 })
}
