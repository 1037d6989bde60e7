import type { Duplex } from 'node:stream'
import type { Labels } from '../../../../api/swarm/labels/label-values.ts'
import { ShoalError } from '../../../../base/errors.ts'

/**
 * Files from this size on are bound by bandwidth, smaller ones by system calls, so the two kinds travel side by side.
 */
export const LARGE_FILE_BYTES = 16 * 2 ** 20

export interface VolumeStats {
  /** On disk, so holes do not count. */
  readonly bytes: number
  readonly files: number
  readonly largeFiles: number
  /** Bytes that are holes of sparse files. */
  readonly holeBytes: number
  readonly labels: Labels
}

/** The arguments of agent/trees/survey.c. The times are by the source's clock. */
export interface SurveyQuery {
  readonly kinds: string
  readonly earlierMs: number
  readonly sinceMs: number
}

/** The volumes of one transfer on their node, as the receiver drives it. Twins: LocalSource, RemoteSource. */
export interface Source {
  /** By volume id. */
  describe(): Promise<Readonly<Record<string, VolumeStats>>>
  /**
   * Flushes the data. Every file that changes from now on has a ctime of the result or later, by the source's clock.
   */
  stamp(): Promise<number>
  /** The records of a scan, each with a NUL after it. */
  survey(volumeId: string, query: SurveyQuery): Promise<AsyncIterable<Uint8Array>>
  /** Connects to an rsync daemon that can only read this volume. */
  rsync(volumeId: string, password: string): Promise<Duplex>
  /** Runs the hook that precedes a copy. @returns whether there was one */
  before(): Promise<boolean>
  /** Keeps the data still: for a move, waits until no container has it; for a copy, freezes them. */
  hold(sinceMs: number): Promise<void>
  /** Ends the hold. @returns the time since it began @throws if the data may have changed meanwhile */
  release(): Promise<number>
}

export function transferFailed(message: string, cause?: unknown): ShoalError {
  return new ShoalError('failed-precondition', 'volume-transfer-failed', message, { cause })
}
