import type { CopyFilter } from './copy-filter.ts'

/** One source of a COPY or ADD, as far as the cache key needs it. */
export interface CopySource extends SourceSummary {
  /** Finds or fetches its files. Not called for a step that the cache has. */
  readonly items: () => AsyncIterable<CopyItem>
}

export interface SourceSummary {
  /** Covers everything that a copy carries. */
  readonly checksum: string
  /** How many items it has: a wildcard stands for any number. */
  readonly count: number
  /** Whether its last item is one. */
  readonly isDirectory: boolean
  /** As TreeChecksum.fitsTar. */
  readonly fitsTar: boolean
}

/** A file or directory to copy. */
export interface CopyItem {
  /** On this host, links resolved. */
  readonly path: string
  /** Name of a file in the destination, if that is a directory. */
  readonly name: string
  readonly isDirectory: boolean
  /** Whether it is unpacked, if it is an archive. */
  readonly unpacks: boolean
  readonly filter: CopyFilter
}
