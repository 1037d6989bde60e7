import { supports } from '../../../api/swarm/capability.ts'
import type { Node, Volume, VolumeCopy } from '../../../api/generated/objects.ts'
import { settingsOf } from '../../../api/swarm/volume/volume-labels.ts'
import { unheardCopyHolder } from '../../../../manager/scheduler/found-data.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { isUnavailable } from './needed-data.ts'
import { wholeCopies } from './take-over.ts'
import { failCopy, newTransfer, retryAtMs } from './transfers.ts'
import type { VolumeGroup } from './volume-group.ts'
import type { VolumePlan } from './volume-plan.ts'

const RETRY_LIMIT_MS = 5 * 60_000
/** Interval for looking for a node while none can take a copy. */
const LOOK_AGAIN_MS = 30_000

/** Starts the group's next copy when it is due, ends one that cannot finish, and drops those that are not needed. */
export function tendCopies(plan: VolumePlan, group: VolumeGroup, inventories: VolumeInventories): void {
  const { view, nowMs } = plan
  const [first] = group
  const { copies: wanted, everyMs } = settingsOf(first)
  const copying = group.find(volume => volume.copying !== undefined)?.copying
  if (copying !== undefined) {
    const why = wanted === 0 ? 'no copies are wanted any more' : plan.whyBroken(first, copying)
    if (why !== undefined) plan.update(group, volume => failCopy(volume, why, nowMs))
    return
  }
  // While the data is out of reach, each copy may be the last one, and a silent holder may have newer data.
  if (group.some(volume => isUnavailable(view, volume) || unheardCopyHolder(view, inventories, volume))) return
  const usable = wholeCopies(group).filter(({ nodeId }) => isUsable(view.get('node', nodeId)))
  const kept = new Set(usable.slice(0, wanted).map(({ treeId }) => treeId))
  // A copy on a node that is down stays until another one replaces it.
  const isKept = ({ treeId, nodeId }: VolumeCopy): boolean =>
    kept.has(treeId) || (kept.size < wanted && view.get('node', nodeId) !== undefined)
  if (group.some(({ copies }) => !copies.every(isKept)))
    return plan.update(group, volume => ({ ...volume, copies: volume.copies.filter(isKept) }))
  // A failure without attempts says that copies are missing, which ends when their holder returns.
  const isComplete = first.copyFailure?.count === 0 && usable.length >= wanted
  if (isComplete || (wanted === 0 && first.copyFailure !== undefined)) return plan.update(group, withoutFailure)
  if (wanted === 0 || !canSend(plan.node, group)) return
  if (plan.waitsUntil(retryAtMs(first.copyFailure, Math.min(everyMs / 2, RETRY_LIMIT_MS)))) return
  const oldest = usable.at(-1)
  const isOldestDue = oldest !== undefined && !plan.waitsUntil(dueMs(oldest, everyMs))
  // A holder that keeps failing, perhaps with a full disk, is replaced if another node will do.
  const isFailing = isOldestDue && first.copyFailure?.nodeId === oldest.nodeId && first.copyFailure.count > 2
  const other = (usable.length < wanted && !isOldestDue) || isFailing ? newHolder(plan, group, usable) : undefined
  const toNodeId = other?.id ?? (isOldestDue ? oldest.nodeId : undefined)
  if (toNodeId === undefined) return
  const transfer = newTransfer(plan, toNodeId)
  plan.update(group, volume => ({ ...volume, copying: transfer }))
}

function newHolder(plan: VolumePlan, group: VolumeGroup, usable: readonly VolumeCopy[]): Node | undefined {
  const free = plan.view.list('node').filter(({ id }) => !usable.some(({ nodeId }) => nodeId === id))
  const target = plan.targets.choose(group, 'copy', free)
  if (typeof target !== 'string') return target
  plan.wakeAfter(LOOK_AGAIN_MS)
  const message = `${usable.length} of ${settingsOf(group[0]).copies} copies exist: ${target}`
  if (usable.length < settingsOf(group[0]).copies && group[0].copyFailure?.message !== message) {
    const copyFailure = { message, atMs: 0, count: 0, transferId: '', nodeId: '' }
    plan.update(group, volume => ({ ...volume, copyFailure }))
  }
  return undefined
}

/** Early enough that the next copy is complete before this one is older than its limit. */
function dueMs({ atMs, tookMs }: VolumeCopy, everyMs: number): number {
  return atMs + Math.max(everyMs / 4, everyMs * 0.9 - 2 * tookMs)
}

function isUsable(node: Node | undefined): boolean {
  return node !== undefined && node.status?.state !== 'down' && node.spec?.availability !== 'drain'
}

function canSend(node: Node | undefined, group: VolumeGroup): boolean {
  return (
    node?.status?.state === 'ready' &&
    supports(node, 'sticky-volumes') &&
    group.every(({ hasData, missing }) => hasData && missing === undefined)
  )
}

function withoutFailure({ copyFailure: _failure, ...volume }: Volume): Volume {
  return volume
}
