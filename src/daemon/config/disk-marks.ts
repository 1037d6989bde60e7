import { badConfig } from './settings/setting-types.ts'
import type { Settings } from './settings/settings.ts'

const DEFAULT_GAP_PERCENT = 10

/** Disk usage thresholds, in percent of the disk's bytes or inodes. */
export interface DiskMarks {
  /** Cleaning stops here. */
  readonly low: number
  /** Cleaning begins here. */
  readonly high: number
  /** The node gets no new tasks from here on; Infinity for never. */
  readonly full: number
  readonly isCleaningEnabled: boolean
}

/** @throws ShoalError `bad-daemon-config` unless the marks are in order */
export function diskMarksOf(
  settings: Pick<Settings, 'diskCleaning' | 'diskLowPercent' | 'diskHighPercent' | 'diskFullPercent'>,
): DiskMarks {
  const { diskCleaning: isCleaningEnabled, diskHighPercent: high, diskFullPercent: full } = settings
  const low = settings.diskLowPercent ?? Math.max(0, high - DEFAULT_GAP_PERCENT)
  if (low >= high) throw badConfig(`disk-low-mark (${low}) must be below disk-high-mark (${high})`)
  if (high > full)
    throw badConfig(`disk-high-mark (${high}) must not be above disk-full-mark (${full}): cleaning has to come first`)
  return { low, high, full: full === 100 ? Infinity : full, isCleaningEnabled }
}
