/** Decides whether a disk that tasks write to is short of space. Nothing cleans such a disk, so it may rest high. */
import type { DiskFigures } from '../../../agent/kernel/kernel.ts'
import type { TaskDiskShortage } from '../../api/generated/troubles.ts'

/** A disk is at a level if it is used this much, and also has less left than that: 4 % of 20 TB are plenty. */
interface Level {
  readonly percent: number
  readonly bytes: number
  readonly inodes: number
}

const NEARLY_FULL: Level = { percent: 90, bytes: 20 * 2 ** 30, inodes: 1_000_000 }
/** A database gives up before the last byte is used: PostgreSQL allocates its log in files of 16 MiB. */
const FULL: Level = { percent: 95, bytes: 64 * 2 ** 20, inodes: 200 }
/** How far a disk must get from a level to leave it, so that its trouble does not flap. */
const RECOVERY = { percent: 2, factor: 1.25 }

/** Bytes or inodes. Both are 0 if the file system has no limit, as btrfs has none on inodes. */
export interface Amount {
  readonly total: number
  readonly free: number
}

export interface DiskSpace {
  readonly bytes: Amount
  readonly inodes: Amount
}

export type Shortage = Omit<TaskDiskShortage, 'mountPoint' | 'users'>

/** Counts as df does: blocks that are reserved for root are no part of the disk. */
export function spaceOf({ bsize, blocks, bfree, bavail, files, ffree }: DiskFigures): DiskSpace {
  const amount = (total: number, free: number): Amount =>
    // CephFS reports the largest number as its free inodes.
    total > 0 && free <= total ? { total, free } : { total: 0, free: 0 }
  return { bytes: amount((blocks - bfree + bavail) * bsize, bavail * bsize), inodes: amount(files, ffree) }
}

/** Undefined while the disk has room. @param before the result for the disk's previous figures */
export function shortageOf(space: DiskSpace, before: Shortage | undefined): Shortage | undefined {
  for (const level of [FULL, NEARLY_FULL]) {
    const isFull = level === FULL
    const wasAt = before !== undefined && (before.isFull || !isFull)
    for (const unit of ['bytes', 'inodes'] as const) {
      const { total, free } = space[unit]
      const percent = total === 0 ? 0 : (100 * (total - free)) / total
      if (
        percent >= level.percent - (wasAt ? RECOVERY.percent : 0) &&
        free < level[unit] * (wasAt ? RECOVERY.factor : 1)
      )
        return { isFull, isOfInodes: unit === 'inodes', percent: Math.ceil(percent), free }
    }
  }
  return undefined
}
