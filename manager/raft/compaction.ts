import type { RaftLogStore } from './raft-log-store.ts'

/** Default of ClusterSpec.raft.snapshotInterval, as in swarmkit. */
const COMPACTION_ENTRIES = 10_000
/**
 * Limit in bytes, since the log is held in memory and read at a restart: it keeps the memory of a busy manager
 * constant.
 */
const COMPACTION_BYTES = 24 * 1024 * 1024
/**
 * Default of ClusterSpec.raft.logEntriesForSlowFollowers; new clusters set 500, as swarmkit does. Sending a thousand
 * entries is still cheaper than a snapshot.
 */
const KEPT_ENTRIES = 1000
const KEPT_BYTES = 8 * 1024 * 1024

/** Both limits in bytes grow with the state, whose snapshot costs more and more: once again for so many objects. */
const OBJECTS_PER_SCALE = 20_000
const SCALE_MAX = 6

/** A log that grows slowly is compacted this often: waiting for the interval would hold 10 MiB for an hour. */
const AGE_MAX_MS = 180_000

export type CompactedLog = Pick<RaftLogStore, 'firstIndex' | 'entries' | 'entryBytes'>

/** The cluster's own settings. 0 and undefined mean the default. */
export interface CompactionSettings {
  /** Entries after which the log is compacted, as ClusterSpec.raft.snapshotInterval. */
  readonly entries?: number | undefined
  /** Entries kept for slow followers, as ClusterSpec.raft.logEntriesForSlowFollowers. */
  readonly kept?: number | undefined
}

/**
 * The index to compact up to once the log has grown enough. Some entries stay for followers that are slightly behind.
 */
export function compactionPoint(
  log: CompactedLog,
  applied: number,
  options: CompactionSettings & {
    /** Do not wait for the interval. */
    readonly isStart: boolean
    /** Time since the last compaction, or the start. */
    readonly ageMs: number
    /** Of the state. */
    readonly objectCount?: number
  },
): number | undefined {
  const firstIndex = log.firstIndex()
  const kept = options.kept || KEPT_ENTRIES
  const scale = scaleOf(options.objectCount ?? 0)
  const isDue =
    applied - firstIndex >= (options.isStart ? kept : options.entries || COMPACTION_ENTRIES) ||
    (applied - firstIndex >= 2 * kept && options.ageMs >= AGE_MAX_MS) ||
    log.entryBytes >= scale * COMPACTION_BYTES
  if (!isDue) return undefined
  let point = applied - kept
  if (log.entryBytes >= scale * COMPACTION_BYTES) {
    // With large entries, keep only those within the limit in bytes.
    let bytes = 0
    for (point = applied; point > firstIndex && bytes < scale * KEPT_BYTES; point--)
      bytes += log.entries(point, point + 1, Infinity)[0]?.data.length ?? 0
  }
  return point >= firstIndex ? point : undefined
}

/**
 * Whether Raft goes on while the state is flushed for a compaction. With a large state that takes longer than an
 * election timeout. At twice its limit the log waits for the disk.
 */
export function mayFlushBehind(log: CompactedLog, objectCount: number): boolean {
  const scale = scaleOf(objectCount)
  return scale > 1 && log.entryBytes < 2 * scale * COMPACTION_BYTES
}

function scaleOf(objectCount: number): number {
  return Math.min(SCALE_MAX, 1 + Math.floor(objectCount / OBJECTS_PER_SCALE))
}
