import { unheardCopyHolder } from '../../../../manager/scheduler/found-data.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { isNodeAway } from '../../../../manager/store/volume-records.ts'
import type { Node, Volume, VolumeCopy, VolumeTransfer } from '../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import { isTaskDesired, isTaskLive, stateOf } from '../../../api/swarm/task-state.ts'
import { settingsOf } from '../../../api/swarm/volume/volume-labels.ts'
import { isRestarting } from '../../../api/swarm/volume/volume-state.ts'
import { copiesOfWholeGroup } from './failover.ts'
import { isUnavailable } from './needed-data.ts'
import { beginMove, failCopy, failMove, newTransfer, retryAtMs } from './transfers.ts'
import { liveTasksOf, prospectiveTasksOf, type VolumeGroup } from '../../../../manager/store/groups/volume-group.ts'
import type { VolumeReconcilePlan } from './volume-plan.ts'

/** Maximum time that a move may keep tasks stopped. The service is down during the final sync, which might hang. */
const DOWNTIME_MAX_MS = 15 * 60_000
/** A task that takes longer to start after a move has a problem of its own. */
const RESTART_WAIT_MS = 5 * 60_000
const MOVE_BACKOFF_MAX_MS = 5 * 60_000
/** Retry interval while no node is eligible to receive a drained node's volumes. */
const NO_MOVE_TARGET_RETRY_MS = 10_000

/** Aborts a move that cannot finish, or starts its final sync once all tasks have stopped. */
export function reconcileMove(plan: VolumeReconcilePlan, group: VolumeGroup, move: VolumeTransfer): void {
  const moving = group.filter(volume => volume.move?.id === move.id)
  const why = whyAbortMove(plan, group, move)
  if (why !== undefined) return plan.update(moving, volume => failMove(volume, why, plan.nowMs))
  if (move.phase !== 'stopping') return
  // Only a restore gets here with the old node down or removed, and then the user has chosen to abandon that node.
  const isDownOrRemoved = isNodeAway(plan.node)
  if (isDownOrRemoved || liveTasksOf(plan.view, moving).length === 0)
    plan.update(moving, volume => ({ ...volume, move: { ...move, phase: 'finishing' } }))
}

/** Adds the restart of the tasks to the pause of a move that has committed. @returns whether it planned a write */
export function reconcilePause(plan: VolumeReconcilePlan, group: VolumeGroup): boolean {
  const { view, nowMs } = plan
  const moved = group.filter(isRestarting)
  if (moved[0] === undefined) return false
  const tasks = prospectiveTasksOf(view, moved).flatMap(({ serviceId, slot }) =>
    view.tasksOfService(serviceId).filter(task => task.slot === slot && isTaskDesired(task) && isTaskLive(task)),
  )
  if (tasks.some(task => stateOf(task) !== 'running') && plan.waitsUntil(moved[0].epochAtMs + RESTART_WAIT_MS))
    return false
  plan.update(moved, volume => ({ ...volume, pauseMs: nowMs - volume.stoppedAtMs, stoppedAtMs: 0 }))
  return true
}

function whyAbortMove(plan: VolumeReconcilePlan, group: VolumeGroup, move: VolumeTransfer): string | undefined {
  const broken = plan.whyBroken(group[0], move)
  if (broken !== undefined) return broken
  // A one-off task aborts the move: unlike a service's task, it would not be restarted on the target.
  const oneOff = plan.node?.status?.state === 'down' ? undefined : liveTasksOf(plan.view, group).find(isOneOff)
  if (oneOff !== undefined) return `the one-off task ${oneOff.annotations?.name} uses it`
  if (move.phase !== 'copying') {
    const stoppedAtMs = Math.max(...group.map(volume => volume.stoppedAtMs))
    const graceNs = Math.max(
      0,
      ...prospectiveTasksOf(plan.view, group).map(({ spec }) => spec?.container?.stopGracePeriodNs ?? 0),
    )
    return plan.waitsUntil(stoppedAtMs + graceNs / 1e6 + DOWNTIME_MAX_MS)
      ? undefined
      : 'its tasks were stopped for 15 minutes'
  }
  if (move.isRestore === true) return undefined
  if (move.byDrain && plan.node?.spec?.availability !== 'drain') return 'its node is no longer drained'
  if (group.some(volume => volume.move?.id !== move.id)) return 'its services got another volume meanwhile'
  const availability = plan.view.get('node', move.toNodeId)?.spec?.availability ?? 'active'
  return availability === 'active' ? undefined : `the availability of its target is ${availability}`
}

/** Moves the volumes off a drained node, or records why they must stay. @returns whether it planned a write */
export function reconcileDrain(plan: VolumeReconcilePlan, group: VolumeGroup): boolean {
  const { node } = plan
  const [first] = group
  if (node?.spec?.availability !== 'drain') {
    if (!group.some(({ stuck }) => stuck !== undefined)) return false
    plan.update(group, ({ stuck: _stuck, ...volume }): Volume => volume)
    return true
  }
  if (node.status?.state !== 'ready' || plan.waitsUntil(retryAtMs(first.moveFailure, MOVE_BACKOFF_MAX_MS))) return false
  const target = whyCannotSend(plan, group) ?? plan.targets.choose(group, 'move')
  if (typeof target !== 'string') {
    const move = { ...newTransfer(plan, target.id), byDrain: true }
    plan.update(group, volume => beginMove(volume, move))
    return true
  }
  plan.wakeAfter(NO_MOVE_TARGET_RETRY_MS)
  if (group.every(({ stuck }) => stuck === target)) return false
  plan.update(group, volume => ({ ...volume, stuck: target }))
  return true
}

/** Why the node cannot send the volumes; undefined if it can. */
export function whyCannotSend({ node }: Pick<VolumeReconcilePlan, 'node'>, group: VolumeGroup): string | undefined {
  if (node === undefined || !supports(node, 'sticky-volumes'))
    return `its node needs ${versionNeeded('sticky-volumes')} to send volumes`
  if (group.some(({ missing }) => missing !== undefined)) return 'its data is missing'
  return group.every(({ hasData }) => hasData) ? undefined : 'no task has used it yet'
}

const COPY_BACKOFF_MAX_MS = 5 * 60_000
/** Retry interval while no node is eligible for a standby copy. */
const COPY_TARGET_RETRY_MS = 30_000

/** Starts the group's next standby copy when due, aborts a copy that cannot finish, and drops surplus copies. */
export function reconcileCopies(plan: VolumeReconcilePlan, group: VolumeGroup, inventories: VolumeInventories): void {
  const { view, nowMs } = plan
  const [first] = group
  const { copies: wanted, everyMs } = settingsOf(first)
  const copying = group.find(volume => volume.copying !== undefined)?.copying
  if (copying !== undefined) {
    const why = wanted === 0 ? 'no copies are wanted any more' : plan.whyBroken(first, copying)
    if (why !== undefined) plan.update(group, volume => failCopy(volume, why, nowMs))
    return
  }
  // Leave the copies alone while the volume is unavailable: any copy may be the last, and a node that has not reported
  // yet may have newer data.
  if (group.some(volume => isUnavailable(view, volume) || unheardCopyHolder(view, inventories, volume))) return
  const usable = copiesOfWholeGroup(group).filter(({ nodeId }) => canHoldCopy(view.get('node', nodeId)))
  const kept = new Set(usable.slice(0, wanted).map(({ treeId }) => treeId))
  // A copy on a node that is down stays until another one replaces it.
  const isKept = ({ treeId, nodeId }: VolumeCopy): boolean =>
    kept.has(treeId) || (kept.size < wanted && view.get('node', nodeId) !== undefined)
  if (group.some(({ copies }) => !copies.every(isKept)))
    return plan.update(group, volume => ({ ...volume, copies: volume.copies.filter(isKept) }))
  // A failure with count 0 only says that there are too few copies. Clear it once enough copies are usable again.
  const isComplete = first.copyFailure?.count === 0 && usable.length >= wanted
  if (isComplete || (wanted === 0 && first.copyFailure !== undefined)) return plan.update(group, withoutCopyFailure)
  if (wanted === 0 || !canSend(plan.node, group)) return
  if (plan.waitsUntil(retryAtMs(first.copyFailure, Math.min(everyMs / 2, COPY_BACKOFF_MAX_MS)))) return
  const oldest = usable.at(-1)
  const isOldestDue = oldest !== undefined && !plan.waitsUntil(nextCopyAtMs(oldest, everyMs))
  // If copying to a node keeps failing, perhaps because its disk is full, try another eligible node.
  const isFailing = isOldestDue && first.copyFailure?.nodeId === oldest.nodeId && first.copyFailure.count > 2
  const other = (usable.length < wanted && !isOldestDue) || isFailing ? chooseCopyNode(plan, group, usable) : undefined
  const toNodeId = other?.id ?? (isOldestDue ? oldest.nodeId : undefined)
  if (toNodeId === undefined) return
  const transfer = newTransfer(plan, toNodeId)
  plan.update(group, volume => ({ ...volume, copying: transfer }))
}

function chooseCopyNode(
  plan: VolumeReconcilePlan,
  group: VolumeGroup,
  usable: readonly VolumeCopy[],
): Node | undefined {
  const free = plan.view.list('node').filter(({ id }) => !usable.some(({ nodeId }) => nodeId === id))
  const target = plan.targets.choose(group, 'copy', free)
  if (typeof target !== 'string') return target
  plan.wakeAfter(COPY_TARGET_RETRY_MS)
  const message = `${usable.length} of ${settingsOf(group[0]).copies} copies exist: ${target}`
  if (usable.length < settingsOf(group[0]).copies && group[0].copyFailure?.message !== message) {
    const copyFailure = { message, atMs: 0, count: 0, transferId: '', nodeId: '' }
    plan.update(group, volume => ({ ...volume, copyFailure }))
  }
  return undefined
}

/** When to start the next copy, so that it completes before the current copy exceeds its maximum age. */
function nextCopyAtMs({ atMs, tookMs }: VolumeCopy, everyMs: number): number {
  return atMs + Math.max(everyMs / 4, everyMs * 0.9 - 2 * tookMs)
}

function canHoldCopy(node: Node | undefined): boolean {
  return node !== undefined && node.status?.state !== 'down' && node.spec?.availability !== 'drain'
}

function canSend(node: Node | undefined, group: VolumeGroup): boolean {
  return (
    node?.status?.state === 'ready' &&
    supports(node, 'sticky-volumes') &&
    group.every(({ hasData, missing }) => hasData && missing === undefined)
  )
}

function withoutCopyFailure({ copyFailure: _failure, ...volume }: Volume): Volume {
  return volume
}
