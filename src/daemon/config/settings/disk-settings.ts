import { working } from './setting.ts'
import { badConfig, SWITCH, type SettingType } from './setting-types.ts'

/** 80 or "80%". */
const PERCENT: SettingType<number> = {
  flagForm: 'word',
  fromFlag: (words, name) => percentOf(words.at(-1), name),
  fromJson: percentOf,
}

function percentOf(value: unknown, name: string): number {
  const text = typeof value === 'string' || typeof value === 'number' ? String(value) : ''
  const percent = Number(/^\s*(\d{1,3})\s*%?\s*$/.exec(text)?.[1])
  if (!(percent >= 1 && percent <= 100)) throw badConfig(`${name} must be a whole percentage from 1 to 100, such as 80`)
  return percent
}

/** Settings that keep the data root's disk from filling up. working() declares a setting that has an effect. */
export const DISK_SETTINGS = {
  diskCleaning: working({
    flag: '--disk-cleaning',
    key: 'disk-cleaning',
    type: SWITCH,
    fallback: true,
    reloadable: true,
    help: 'Remove build cache, unused images of tasks and old logs when the disk fills (default true)',
  }),
  diskHighPercent: working({
    flag: '--disk-high-mark <percent>',
    key: 'disk-high-mark',
    type: PERCENT,
    fallback: 80,
    reloadable: true,
    help: 'Disk or inode usage at which cleanup starts (default 80)',
  }),
  diskLowPercent: working<number | undefined>({
    flag: '--disk-low-mark <percent>',
    key: 'disk-low-mark',
    type: PERCENT,
    fallback: undefined,
    reloadable: true,
    help: 'Disk usage at which cleanup stops (default 10 below the high mark)',
  }),
  diskFullPercent: working({
    flag: '--disk-full-mark <percent>',
    key: 'disk-full-mark',
    type: PERCENT,
    fallback: 95,
    reloadable: true,
    help: 'Disk usage at which the node gets no new tasks; 100 for never (default 95)',
  }),
  taskLogCap: working({
    flag: '--task-log-cap',
    key: 'task-log-cap',
    type: SWITCH,
    fallback: true,
    reloadable: true,
    help: 'Rotate the logs of new tasks that have no max-size (default true)',
  }),
} as const
