import type { DiskFigures } from '../../../daemon/disk-watch.ts'
/** How much of a disk is used, as df counts it: blocks that are reserved for root are no part of the disk. */
export interface DiskUse {
  readonly totalBytes: number
  readonly bytesPercent: number
  readonly inodesPercent: number
  /** The higher of the two. */
  readonly percent: number
}

export function useOf({ bsize, blocks, bfree, bavail, files, ffree }: DiskFigures): DiskUse {
  const total = blocks - bfree + bavail
  // File systems without a limit report a total of 0.
  const bytesPercent = total > 0 ? (100 * (blocks - bfree)) / total : 0
  const inodesPercent = files > 0 ? (100 * (files - ffree)) / files : 0
  return { totalBytes: total * bsize, bytesPercent, inodesPercent, percent: Math.max(bytesPercent, inodesPercent) }
}

/** What must go to bring the bytes down to that percentage. */
export function bytesAbove({ totalBytes, bytesPercent }: DiskUse, percent: number): number {
  return Math.max(0, Math.ceil((totalBytes * (bytesPercent - percent)) / 100))
}
