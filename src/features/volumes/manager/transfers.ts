import { make } from '../../../api/codec/codec.ts'
import type { Node, Volume, VolumeFailure, VolumeTransfer } from '../../../api/generated/objects.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { hostOf } from '../../../../manager/scheduler/found-data.ts'

/** The steps of moves and copies, as changes of one record. All records of a transfer take them in one transaction. */

export interface TransferStart {
  /** Returns a new random id at each call. */
  readonly createId: () => string
  readonly nowMs: number
}

export function newTransfer({ createId, nowMs }: TransferStart, toNodeId: string): VolumeTransfer {
  return make('VolumeTransfer', { id: createId(), key: createId() + createId(), toNodeId, startedAtMs: nowMs })
}

/** Begins a move or restore, which ends a copy under way. */
export function beginMove({ copying: _ended, stuck: _stuck, ...volume }: Volume, move: VolumeTransfer): Volume {
  return { ...volume, move }
}

/** Ends the move where it began: the data on the volume's node was the truth all along. */
export function failMove({ move, ...volume }: Volume, message: string, nowMs: number): Volume {
  return move === undefined ? volume : { ...volume, moveFailure: failure(move, volume.moveFailure, message, nowMs) }
}

export function failCopy({ copying, ...volume }: Volume, message: string, nowMs: number): Volume {
  return copying === undefined
    ? volume
    : { ...volume, copyFailure: failure(copying, volume.copyFailure, message, nowMs) }
}

export interface NewEpoch {
  readonly node: Node
  /** '' for an empty volume. */
  readonly treeId: string
  readonly origin: string
  /** The new data continues the old, so that copies on other nodes stay valid. */
  readonly keepsCopies: boolean
  readonly nowMs: number
}

/** Gives the volume other data. From this write on, the old data is mounted nowhere. */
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
    ...rest
  } = volume
  return {
    ...rest,
    nodeId: node.id,
    hostname: hostOf(node),
    // Unmarked data becomes epoch 1 on its node.
    epoch: dataEpoch(volume) + 1,
    ...(!keepsCopies && { firstEpoch: dataEpoch(volume) + 1 }),
    hasData: treeId !== '',
    treeId,
    origin,
    epochAtMs: nowMs,
    pauseMs: move === undefined ? 0 : nowMs - volume.stoppedAtMs,
    stoppedAtMs: 0,
    copies: keepsCopies ? volume.copies.filter(({ nodeId }) => nodeId !== node.id) : [],
  }
}

/** When a transfer is tried again: after 2 s, doubling up to `limitMs`. */
export function retryAtMs(last: VolumeFailure | undefined, limitMs: number): number {
  return last === undefined ? 0 : last.atMs + delayAfter(last.count, { baseMs: 2000, maxMs: limitMs })
}

function failure(
  { id, toNodeId }: VolumeTransfer,
  last: VolumeFailure | undefined,
  message: string,
  atMs: number,
): VolumeFailure {
  return { message, atMs, count: (last?.count ?? 0) + 1, transferId: id, nodeId: toNodeId }
}
