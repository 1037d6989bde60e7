import type { ErrorCode } from '../../base/error-code.ts'
import type { ErrorKind } from '../../base/errors.ts'
import type { RingMemory } from './append-ring.ts'
import type { LogKey } from './log-seal.ts'
import type { ReadPosition, SegmentLogOptions } from './segment-log.ts'

/** Initial data of a log's thread. */
export interface LogThreadData {
  readonly path: string
  readonly options: SegmentLogOptions
  readonly ring: RingMemory
}

/**
 * A request to the log's thread. Each is answered once, in the order of ids, which count from 1. Appends that fit go
 * through the ring instead. `packed`: see packRecords().
 */
export type LogRequest = { readonly id: number } & (
  | { readonly kind: 'append'; readonly packed: ArrayBuffer }
  | { readonly kind: 'rewrite'; readonly records: readonly Uint8Array[] }
  | { readonly kind: 'drop'; readonly before: number }
  | { readonly kind: 'read'; readonly position: ReadPosition | undefined }
  | { readonly kind: 'useKeys'; readonly keys: readonly LogKey[] }
  | { readonly kind: 'close' }
)

export interface LogFailure {
  readonly errorKind: ErrorKind
  readonly code: ErrorCode
  readonly message: string
}

/**
 * id 0: result of opening the log, with the ids of the keys that its segments need. `segment`: location of an append.
 * `records` and `next`: a group that was read; none at the end.
 */
export interface LogAnswer {
  readonly id: number
  readonly sizeBytes: number
  readonly segment?: number
  readonly keyIds?: readonly string[]
  readonly records?: readonly Uint8Array[]
  readonly next?: ReadPosition
  readonly failure?: LogFailure
}
