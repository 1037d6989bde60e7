import type { Volume, VolumeTransfer } from '../../../api/generated/objects.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import type { ReportTransferRequest } from '../../../api/generated/volumes.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { beginEpoch, failCopy, failMove } from './transfers.ts'
import { isLeftover, namesakeOn } from './volume-group.ts'

const MESSAGE_LENGTH_MAX = 1_000

export interface FoundTransfer {
  readonly transfer: VolumeTransfer
  readonly volumes: readonly Volume[]
  readonly isMove: boolean
  readonly isSource: boolean
  readonly isTarget: boolean
}

/** @throws ShoalError `no-such-transfer` (not-found) if it is over, or the node has no part in it */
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
export function reportTransfer(tx: StoreTx, nodeId: string, report: ReportTransferRequest, nowMs: number): void {
  const found = findTransfer(tx, report.transferId, nodeId)
  const namesakes = found.isMove
    ? found.volumes.flatMap(each => namesakeOn(tx, each, found.transfer.toNodeId) ?? [])
    : []
  const taken = namesakes.find(other => !isLeftover(tx, other))
  const error = taken && `its target has a volume ${volumeName(taken)} in use now`
  const heard = error === undefined ? report : { ...report, step: 'failed' as const, error }
  for (const volume of found.volumes) {
    const next = (found.isMove ? afterMoveReport : afterCopyReport)(volume, {
      ...found,
      report: heard,
      nowMs,
      view: tx,
    })
    if (next === undefined) continue
    tx.update('volume', next)
    const leftover = namesakeOn(tx, next, next.nodeId)
    if (leftover !== undefined) tx.remove('volume', leftover.id)
  }
}

interface Reported extends FoundTransfer {
  readonly view: StoreView
  readonly report: ReportTransferRequest
  readonly nowMs: number
}

function afterMoveReport(volume: Volume, { transfer, report, nowMs, view, isSource, isTarget }: Reported) {
  const { step, endpoint, error } = report
  if (step === 'failed') return failMove(volume, error.slice(0, MESSAGE_LENGTH_MAX), nowMs)
  if (step === 'ready' && isSource && transfer.endpoint === undefined)
    return { ...volume, move: { ...transfer, endpoint } }
  if (step === 'synced' && isTarget && transfer.phase === 'copying')
    return { ...volume, stoppedAtMs: nowMs, move: { ...transfer, phase: 'stopping' as const } }
  const node = view.get('node', transfer.toNodeId)
  if (step !== 'complete' || !isTarget || transfer.phase !== 'finishing' || node === undefined) return undefined
  const isRestore = transfer.isRestore === true
  const origin = isRestore ? 'restored from a backup' : `moved from node ${volume.hostname}`
  return beginEpoch(volume, { node, treeId: transfer.id, origin, keepsCopies: !isRestore, nowMs })
}

function afterCopyReport(volume: Volume, { transfer, report, nowMs, isSource, isTarget }: Reported) {
  const { step, endpoint, error } = report
  if (step === 'failed') return failCopy(volume, error.slice(0, MESSAGE_LENGTH_MAX), nowMs)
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
