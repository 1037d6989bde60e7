import type { Duplex } from 'node:stream'
import type { SentFiles } from '../../../../api/engine/sent-files.ts'
import type { Labels } from '../../../../api/swarm/labels/label-values.ts'
import { ShoalError } from '../../../../base/errors.ts'

/**
 * Size from which a file counts as large. Large files are limited by bandwidth and small files by system calls, so two
 * rsync processes copy them in parallel.
 */
export const LARGE_FILE_BYTES = 16 * 2 ** 20

export interface VolumeStats {
  /** Disk usage, which excludes the holes of sparse files. */
  readonly bytes: number
  readonly files: number
  readonly largeFiles: number
  /** Bytes that are holes of sparse files. */
  readonly holeBytes: number
  readonly labels: Labels
}

/** The arguments of agent/trees/survey.c. The times are by the source's clock. */
export interface FileScanQuery {
  readonly kinds: string
  readonly earlierMs: number
  readonly sinceMs: number
}

/** The sending side of a volume transfer, driven by the receiver. Implemented by LocalSource and RemoteSource. */
export interface TransferSource {
  /** The folder with a volume's data, if the source is on this host. */
  folderOf?(volumeId: string): string
  /** Flushes the disk of a source on this host. */
  flush?(): Promise<void>
  /** Returns the size, file counts and labels of each volume, by volume id. */
  describe(): Promise<Readonly<Record<string, VolumeStats>>>
  /** Returns what `shoal up` has sent to a volume; undefined if that is not known. */
  sent(volumeId: string): Promise<SentFiles | undefined>
  /**
   * Flushes the data and returns a timestamp by the source's clock. Files that change later have at least this ctime.
   */
  stamp(): Promise<number>
  /** Scans the volume's files, and returns NUL-terminated records. */
  survey(volumeId: string, query: FileScanQuery): Promise<AsyncIterable<Uint8Array>>
  /** Connects to an rsync daemon that can only read this volume. */
  rsync(volumeId: string, password: string): Promise<Duplex>
  /** Runs the hook that precedes a copy. @returns whether there was one */
  before(): Promise<boolean>
  /** Quiesces the volumes: a move waits until no container mounts them, and a copy freezes the containers. */
  hold(sinceMs: number): Promise<void>
  /**
   * Ends what hold() started, and thaws any frozen containers.
   * @returns the time since it began
   * @throws if the data may have changed meanwhile
   */
  release(): Promise<number>
}

export function transferFailedError(message: string, cause?: unknown): ShoalError {
  return new ShoalError('failed-precondition', 'volume-transfer-failed', message, { cause })
}

/** The containers were thawed before the last pass ended. */
export class FreezeExpiredError extends ShoalError {
  constructor(message: string) {
    super('failed-precondition', 'volume-transfer-failed', message)
  }
}
