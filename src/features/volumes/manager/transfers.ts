import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { Node, Volume, VolumeFailure, VolumeTransfer } from '../../../api/generated/objects.ts'
import type { ReportTransferRequest } from '../../../api/generated/volumes.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { ShoalError } from '../../../base/errors.ts'
import { isOrphanedSecondary, sameNameVolumeOn } from '../../../../manager/store/groups/volume-group.ts'

// State transitions of moves and copies, each on one volume record. All volumes of a transfer change in one
// transaction.

export interface NewTransferDeps {
  /** Returns a new random id at each call. */
  readonly createId: () => string
  readonly nowMs: number
}

export function newTransfer({ createId, nowMs }: NewTransferDeps, toNodeId: string): VolumeTransfer {
  return make('VolumeTransfer', { id: createId(), key: createId() + createId(), toNodeId, startedAtMs: nowMs })
}

/** Starts a move or restore, and cancels any copy in progress. */
export function beginMove({ copying: _ended, stuck: _stuck, ...volume }: Volume, move: VolumeTransfer): Volume {
  return { ...volume, move }
}

/** Records a failed move. The volume stays on its source node, whose data was authoritative throughout. */
export function failMove({ move, ...volume }: Volume, message: string, nowMs: number): Volume {
  return move === undefined
    ? volume
    : { ...volume, moveFailure: transferFailureRecord(move, volume.moveFailure, message, nowMs) }
}

export function failCopy({ copying, ...volume }: Volume, message: string, nowMs: number): Volume {
  return copying === undefined
    ? volume
    : { ...volume, copyFailure: transferFailureRecord(copying, volume.copyFailure, message, nowMs) }
}

interface NewEpoch {
  readonly node: Node
  /** Id of the staged directory tree that becomes the volume's data; '' for an empty volume. */
  readonly treeId: string
  readonly origin: string
  /** Whether the new data derives from the old data, so that copies on other nodes stay valid. */
  readonly keepsCopies: boolean
  readonly nowMs: number
}

/** Starts a new epoch (generation) of the volume's data. Once this is committed, no task can mount the old data. */
export function beginEpoch(volume: Volume, { node, treeId, origin, keepsCopies, nowMs }: NewEpoch): Volume {
  const {
    move,
    copying: _copying,
    moveFailure: _moveFailure,
    copyFailure: _copyFailure,
    missing: _missing,
    stuck: _stuck,
    leaseMs: _leaseMs,
    source: _source,
    checkpointMs: _checkpointMs,
    restoredFrom,
    ...rest
  } = volume
  // dataEpoch() counts epoch 0 as 1, because a node assigns epoch 1 to data that has no owner mark yet.
  const epoch = Math.max(dataEpoch(volume) + 1, volume.history?.nextEpochMin ?? 0)
  return {
    ...rest,
    nodeId: node.id,
    hostname: hostOf(node),
    epoch,
    ...(keepsCopies ? restoredFrom && { restoredFrom } : { firstEpoch: epoch }),
    hasData: treeId !== '',
    treeId,
    origin,
    epochAtMs: nowMs,
    pauseMs: move === undefined ? 0 : nowMs - volume.stoppedAtMs,
    stoppedAtMs: move === undefined || move.isRestore === true ? 0 : volume.stoppedAtMs,
    copies: keepsCopies ? volume.copies.filter(({ nodeId }) => nodeId !== node.id) : [],
  }
}

/** When a transfer is tried again: after 2 s, doubling up to `limitMs`. */
export function retryAtMs(last: VolumeFailure | undefined, limitMs: number): number {
  return last === undefined ? 0 : last.atMs + delayAfter(last.count, { baseMs: 2000, maxMs: limitMs })
}

function transferFailureRecord(
  { id, toNodeId }: VolumeTransfer,
  last: VolumeFailure | undefined,
  message: string,
  atMs: number,
): VolumeFailure {
  return { message, atMs, count: (last?.count ?? 0) + 1, transferId: id, nodeId: toNodeId }
}

const FAILURE_MESSAGE_LENGTH_MAX = 1_000

interface FoundTransfer {
  readonly transfer: VolumeTransfer
  readonly volumes: readonly Volume[]
  readonly isMove: boolean
  readonly isSource: boolean
  readonly isTarget: boolean
}

/**
 * Looks up a running transfer, and the node's role in it.
 * @throws ShoalError `no-such-transfer` (not-found) if it is over, or the node has no part in it
 */
export function findTransfer(view: StoreView, id: string, nodeId: string): FoundTransfer {
  const volumes = view.list('volume').filter(({ move, copying }) => move?.id === id || copying?.id === id)
  const [first] = volumes
  const isMove = first?.move?.id === id
  const transfer = isMove ? first.move : first?.copying
  const [isSource, isTarget] = [first?.nodeId === nodeId, transfer?.toNodeId === nodeId]
  if (transfer === undefined || !(isSource || isTarget))
    throw new ShoalError('not-found', 'no-such-transfer', `transfer ${id} is over`)
  return { transfer, volumes, isMove, isSource, isTarget }
}

/** Applies what a node reports of a transfer. A repeated report changes nothing. */
export function applyTransferReport(tx: StoreTx, nodeId: string, report: ReportTransferRequest, nowMs: number): void {
  const found = findTransfer(tx, report.transferId, nodeId)
  const sameNamed = found.isMove
    ? found.volumes.flatMap(each => sameNameVolumeOn(tx, each, found.transfer.toNodeId) ?? [])
    : []
  const taken = sameNamed.find(other => !isOrphanedSecondary(tx, other))
  const error = taken && `its target has a volume ${volumeName(taken)} in use now`
  const effective = error === undefined ? report : { ...report, step: 'failed' as const, error }
  for (const volume of found.volumes) {
    const next = (found.isMove ? afterMoveReport : afterCopyReport)(volume, {
      ...found,
      report: effective,
      nowMs,
      view: tx,
    })
    if (next === undefined) continue
    tx.update('volume', next)
    const leftover = sameNameVolumeOn(tx, next, next.nodeId)
    if (leftover !== undefined) tx.remove('volume', leftover.id)
  }
}

interface ReportContext extends FoundTransfer {
  readonly view: StoreView
  readonly report: ReportTransferRequest
  readonly nowMs: number
}

function afterMoveReport(volume: Volume, { transfer, report, nowMs, view, isSource, isTarget }: ReportContext) {
  const { step, endpoint, error } = report
  if (step === 'failed') return failMove(volume, error.slice(0, FAILURE_MESSAGE_LENGTH_MAX), nowMs)
  if (step === 'ready' && isSource && transfer.endpoint === undefined)
    return { ...volume, move: { ...transfer, endpoint } }
  const { restore } = transfer
  if (step === 'synced' && isTarget && transfer.phase === 'copying')
    return restore?.isHeld === true
      ? { ...volume, move: { ...transfer, restore: { ...restore, isStaged: true } } }
      : { ...volume, stoppedAtMs: nowMs, move: { ...transfer, phase: 'stopping' as const } }
  const node = view.get('node', transfer.toNodeId)
  if (step !== 'complete' || !isTarget || transfer.phase !== 'finishing' || node === undefined) return undefined
  if (restore !== undefined && !(volume.id in restore.names)) return takenAlong(volume, node, nowMs)
  const isRestore = transfer.isRestore === true
  const displaced = sameNameVolumeOn(view, volume, node.id) ? ", setting aside a removed replica's data" : ''
  const origin = isRestore ? 'restored from a backup' : `moved from node ${volume.hostname}${displaced}`
  // Backups of earlier versions have no host names.
  const hostnames = transfer.restore?.hostnames.length ? transfer.restore.hostnames : volume.hostnames
  const next = beginEpoch(
    { ...volume, hostnames },
    { node, treeId: transfer.id, origin, keepsCopies: !isRestore, nowMs },
  )
  if (restore?.source === undefined) return restore === undefined ? next : { ...next, restoredFrom: restore.backupId }
  const { source } = restore
  return { ...next, treeId: '', source, restoredFrom: source, origin: `took the data of volume ${source} back` }
}

/**
 * A volume follows a restore of its service's other volumes without its data. It waits if it has a backup of its own.
 */
function takenAlong(volume: Volume, node: Node, nowMs: number): Volume {
  const origin = `started empty on request; the data on node ${volume.hostname} was given up`
  const empty = beginEpoch(volume, { node, treeId: '', origin, keepsCopies: false, nowMs })
  return volume.backups?.last === undefined ? empty : { ...empty, missing: 'it has not been restored yet' }
}

function afterCopyReport(volume: Volume, { transfer, report, nowMs, isSource, isTarget }: ReportContext) {
  const { step, endpoint, error } = report
  if (step === 'failed') return failCopy(volume, error.slice(0, FAILURE_MESSAGE_LENGTH_MAX), nowMs)
  if (step === 'ready' && isSource && transfer.endpoint === undefined)
    return { ...volume, copying: { ...transfer, endpoint } }
  if (step !== 'complete' || !isTarget) return undefined
  const { copying: _done, copyFailure: _failure, ...rest } = volume
  const copy = {
    nodeId: transfer.toNodeId,
    treeId: transfer.id,
    atMs: Math.max(transfer.startedAtMs, nowMs - report.ageMs),
    bytes: report.bytes[volume.id] ?? 0,
    tookMs: nowMs - transfer.startedAtMs,
  }
  return { ...rest, copies: [...volume.copies.filter(({ nodeId }) => nodeId !== copy.nodeId), copy] }
}
