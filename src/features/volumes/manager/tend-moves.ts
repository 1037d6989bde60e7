import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import type { Volume, VolumeTransfer } from '../../../api/generated/objects.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import { beginMove, failMove, newTransfer, retryAtMs } from './transfers.ts'
import { liveTasksOf, type VolumeGroup } from './volume-group.ts'
import type { VolumePlan } from './volume-plan.ts'

/** The service is down during the last pass, so one that hangs is given up. */
const PAUSE_LIMIT_MS = 15 * 60_000
const RETRY_LIMIT_MS = 5 * 60_000
/** Interval for looking for a node while none can take the volumes. */
const LOOK_AGAIN_MS = 10_000

/** Ends a move that cannot finish, and lets its last pass begin when all tasks have stopped. */
export function tendMove(plan: VolumePlan, group: VolumeGroup, move: VolumeTransfer): void {
  const moving = group.filter(volume => volume.move?.id === move.id)
  const why = whyGivenUp(plan, group, move)
  if (why !== undefined) return plan.update(moving, volume => failMove(volume, why, plan.nowMs))
  if (move.phase !== 'stopping') return
  // Only a restore goes on without its old node, which then has been given up on request.
  const isSilent = plan.node === undefined || plan.node.status?.state === 'down'
  if (isSilent || liveTasksOf(plan.view, moving).length === 0)
    plan.update(moving, volume => ({ ...volume, move: { ...move, phase: 'finishing' } }))
}

function whyGivenUp(plan: VolumePlan, group: VolumeGroup, move: VolumeTransfer): string | undefined {
  const broken = plan.whyBroken(group[0], move)
  if (broken !== undefined) return broken
  // Unlike the task of a service, it would not go on at the target.
  const oneOff = plan.node?.status?.state === 'down' ? undefined : liveTasksOf(plan.view, group).find(isOneOff)
  if (oneOff !== undefined) return `the one-off task ${oneOff.annotations?.name} uses it`
  if (move.phase !== 'copying') {
    const stoppedAtMs = Math.max(...group.map(volume => volume.stoppedAtMs))
    return plan.waitsUntil(stoppedAtMs + PAUSE_LIMIT_MS) ? undefined : 'its tasks were stopped for 15 minutes'
  }
  if (move.isRestore === true) return undefined
  if (move.byDrain && plan.node?.spec?.availability !== 'drain') return 'its node is no longer drained'
  if (group.some(volume => volume.move?.id !== move.id)) return 'its services got another volume meanwhile'
  const availability = plan.view.get('node', move.toNodeId)?.spec?.availability ?? 'active'
  return availability === 'active' ? undefined : `the availability of its target is ${availability}`
}

/** Moves the volumes off a drained node, or notes why they must stay. @returns whether the drain concerns them */
export function tendDrain(plan: VolumePlan, group: VolumeGroup): boolean {
  const { node } = plan
  const [first] = group
  if (node?.spec?.availability !== 'drain') {
    if (!group.some(({ stuck }) => stuck !== undefined)) return false
    plan.update(group, ({ stuck: _stuck, ...volume }): Volume => volume)
    return true
  }
  if (node.status?.state !== 'ready' || plan.waitsUntil(retryAtMs(first.moveFailure, RETRY_LIMIT_MS))) return false
  const target = whyNoSource(plan, group) ?? plan.targets.choose(group, 'move')
  if (typeof target !== 'string') {
    const move = { ...newTransfer(plan, target.id), byDrain: true }
    plan.update(group, volume => beginMove(volume, move))
    return true
  }
  plan.wakeAfter(LOOK_AGAIN_MS)
  if (group.every(({ stuck }) => stuck === target)) return false
  plan.update(group, volume => ({ ...volume, stuck: target }))
  return true
}

/** Why the node cannot send the volumes; undefined if it can. */
export function whyNoSource({ node }: Pick<VolumePlan, 'node'>, group: VolumeGroup): string | undefined {
  if (node === undefined || !supports(node, 'sticky-volumes'))
    return `its node needs ${versionNeeded('sticky-volumes')} to send volumes`
  if (group.some(({ missing }) => missing !== undefined)) return 'its data is missing'
  return group.every(({ hasData }) => hasData) ? undefined : 'no task has used it yet'
}
