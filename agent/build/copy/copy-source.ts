import type { CopyFilter } from './copy-filter.ts'

/** One source of a COPY or ADD: a summary for the cache key, and lazy access to its files. */
export interface CopySource extends SourceSummary {
  /** Finds or fetches the source's files. Not called on a cache hit. */
  readonly items: () => AsyncIterable<CopyItem>
}

export interface SourceSummary {
  /** Covers all contents and metadata that a copy preserves. */
  readonly checksum: string
  /** The number of items. A wildcard can match any number. */
  readonly count: number
  /** Whether the last item is a directory. */
  readonly isDirectory: boolean
  /** Whether a tar would preserve everything: no sockets, and no extended attributes except file capabilities. */
  readonly fitsTar: boolean
}

export interface CopyItem {
  /** The path on this host, with symlinks resolved. */
  readonly path: string
  /** The name that a file gets if the destination is a directory. */
  readonly name: string
  readonly isDirectory: boolean
  /** Whether to unpack the file if it is an archive. */
  readonly unpacks: boolean
  readonly filter: CopyFilter
}
