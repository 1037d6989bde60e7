import { statfsSync } from 'node:fs'

const DAY_MS = 86_400_000
const FILES_MAX = 10_000
const INODE_SHARE = 0.05
const SEGMENT_BYTES_MIN = 32 * 1024
const SEGMENT_BYTES_USUAL = 4 * 1024 ** 2
/** Disk space to leave free: the same reserve that the monitor applies to running containers' logs (log.c). */
const RESERVE_BYTES = 24 * 1024 ** 2
const RESERVE_SHARE = 0.015

export type KeptSize = { readonly bytes: number } | { readonly percent: number }

/** An age or a size of 0 keeps nothing. */
export interface KeptLogSettings {
  readonly ageMs: number
  readonly size: KeptSize
}

export const KEPT_LOG_DEFAULTS: KeptLogSettings = { ageMs: 14 * DAY_MS, size: { percent: 5 } }

export interface KeptLimits {
  readonly bytesMax: number
  /** Folders count as files. */
  readonly filesMax: number
  readonly ageMs: number
  /**
   * A segment (one file of the log archive) is closed at this size or age. Segments are deleted whole, so each is a
   * small fraction of the limits.
   */
  readonly segmentBytes: number
  readonly segmentMs: number
  readonly isDiskFull: boolean
}

export function keepsLogs({ ageMs, size }: KeptLogSettings): boolean {
  return ageMs > 0 && ('bytes' in size ? size.bytes : size.percent) > 0
}

/** The settings, applied to the file system of `folder`. */
export function keptLimits(settings: KeptLogSettings, folder: string): KeptLimits {
  const { ageMs, size } = settings
  const { blocks, bavail, bsize, files } = statfsSync(folder)
  const diskBytes = blocks * bsize
  const bytesMax = !keepsLogs(settings) ? 0 : 'bytes' in size ? size.bytes : (diskBytes * size.percent) / 100
  const usual = Math.max(SEGMENT_BYTES_USUAL, (5 * bytesMax) / FILES_MAX)
  return {
    bytesMax,
    // Btrfs has no fixed number of inodes, and reports 0.
    filesMax: files === 0 ? FILES_MAX : Math.min(FILES_MAX, files * INODE_SHARE),
    ageMs,
    segmentBytes: Math.max(SEGMENT_BYTES_MIN, Math.min(bytesMax / 64, usual)),
    segmentMs: Math.min(DAY_MS, ageMs / 14),
    isDiskFull: bavail * bsize < Math.min(RESERVE_BYTES, diskBytes * RESERVE_SHARE),
  }
}
