import { SINGLE_WRITER_LABEL } from '../../engine/databases.ts'
import type { Volume } from '../../generated/objects.ts'
import { badLabel, countLabel, durationLabelMs, flagLabel, orReason, type Labels } from '../labels/label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'

export const VOLUME_LABEL_PREFIX = 'shoal.volume.'
export const FOLLOW_LABEL = 'shoal.volume.follow'

export const BACKUP_LABEL = 'shoal.volume.backup'
export const BACKUP_SCHEDULE_LABEL = 'shoal.volume.backup.schedule'
const KEEP = 'shoal.volume.backup.keep'
export const BACKUP_LABELS = [BACKUP_LABEL, BACKUP_SCHEDULE_LABEL, KEEP]

const COUNTED = /^(?:last|hourly|daily|weekly|monthly|yearly)=[1-9]\d{0,5}$/
const TIMED = /^within(?:-(?:hourly|daily|weekly|monthly|yearly))?=(?:[1-9]\d{0,3}[ymdh]){1,4}$/
export const KEEP_SYNTAX =
  'a list such as last=3,daily=7,within=30d; the rules are last, hourly, daily, weekly, monthly, yearly and within'

export { SINGLE_WRITER_LABEL }
const COPIES = 'shoal.volume.copies'
const EVERY = 'shoal.volume.every'
const FREEZE = 'shoal.volume.freeze'
const FAILOVER = 'shoal.volume.failover'
const BEFORE = 'shoal.volume.before'
const AFTER = 'shoal.volume.after'
/** Settings shared by all volumes that are copied together, because their copies show the same point in time. */
export const COPY_LABELS = [COPIES, EVERY, FREEZE, FAILOVER]
export const HOOK_LABELS = [BEFORE, AFTER]
const KNOWN_LABELS = [FOLLOW_LABEL, SINGLE_WRITER_LABEL, ...COPY_LABELS, ...HOOK_LABELS, ...BACKUP_LABELS]

const COPIES_MAX = 5
const EVERY_DEFAULT_MS = 10 * 60_000
const EVERY_MIN_MS = 5_000
const FREEZE_DEFAULT_MS = 5_000
/**
 * Minimum failover time. It is the duration of the node's lease on the volume, which must outlast a leader election and
 * the agent's reconnect.
 */
const FAILOVER_MIN_MS = 15_000

/** The settings of a sticky volume: labels of its service or, overriding them, of its mount. */
export interface VolumeSettings {
  /** Whether the volume is sticky, from FOLLOW_LABEL. Undefined: the service's default. */
  readonly follows: boolean | undefined
  /** true: only one container may write at a time. false: several writers are intended. Undefined: not specified. */
  readonly hasSingleWriter: boolean | undefined
  readonly copies: number
  readonly everyMs: number
  /** Longest freeze of the containers for a copy or backup; 0: they are not frozen. */
  readonly freezeMs: number
  /**
   * For automatic failover: the duration of the lease that the volume's node must renew, or else kill the volume's
   * containers. Undefined: a copy takes over only on request.
   */
  readonly failoverMs: number | undefined
  /** Shell commands that run in the container around a copy or backup; '' for none. */
  readonly before: string
  readonly after: string
  readonly backup: BackupPolicy
}

/** Merges the `shoal.volume.*` labels of several label sets. Later sets override earlier ones. */
export function volumeLabels(...layers: readonly (Labels | undefined)[]): Labels {
  return Object.fromEntries(
    layers.flatMap(labels => Object.entries(labels ?? {})).filter(([key]) => key.startsWith(VOLUME_LABEL_PREFIX)),
  )
}

/** @throws ShoalError `invalid-spec` */
export function readVolumeSettings(labels: Labels): VolumeSettings {
  const unknown = Object.keys(labels).find(key => key.startsWith(VOLUME_LABEL_PREFIX) && !KNOWN_LABELS.includes(key))
  if (unknown !== undefined) throw invalidSpec(`label ${unknown} is unknown; volumes have ${KNOWN_LABELS.join(', ')}`)
  const copies = countLabel(labels, COPIES, 0) ?? 0
  if (copies > COPIES_MAX) throw badLabel(labels, COPIES, `a number from 0 to ${COPIES_MAX}`)
  const failoverMs = durationAtLeast(labels, FAILOVER, FAILOVER_MIN_MS)
  if (failoverMs !== undefined && copies === 0)
    throw invalidSpec(`label ${FAILOVER} needs a copy to fail over to: add ${COPIES}=1`)
  return {
    follows: readFollows(labels),
    hasSingleWriter: SINGLE_WRITER_LABEL in labels ? flagLabel(labels, SINGLE_WRITER_LABEL, false) : undefined,
    copies,
    everyMs: durationAtLeast(labels, EVERY, EVERY_MIN_MS) ?? EVERY_DEFAULT_MS,
    freezeMs: durationLabelMs(labels, FREEZE) ?? FREEZE_DEFAULT_MS,
    failoverMs,
    before: labels[BEFORE]?.trim() ?? '',
    after: labels[AFTER]?.trim() ?? '',
    backup: readBackupPolicy(labels),
  }
}

/**
 * As readVolumeSettings(), for stored labels. If an older build has stored an invalid one, all settings get their
 * defaults.
 */
export function storedVolumeSettings(labels: Labels): VolumeSettings {
  try {
    return readVolumeSettings(labels)
  } catch {
    return readVolumeSettings({})
  }
}

/**
 * Whether the labels of a service, mount or container set SINGLE_WRITER_LABEL to false, which lets two database servers
 * use the same files.
 */
export function allowsSeveralWriters(labels: Labels | undefined | null): boolean {
  return orReason(() => flagLabel(labels ?? {}, SINGLE_WRITER_LABEL, true)) === false
}

export function settingsOf(volume: Volume): VolumeSettings {
  return storedVolumeSettings(volume.spec?.annotations?.labels ?? {})
}

/** Whether a label sets the volume's `freezeMs`. */
export function hasFreezeLabel(volume: Volume): boolean {
  return FREEZE in (volume.spec?.annotations?.labels ?? {})
}

export function volumeName(volume: Volume): string {
  return volume.spec?.annotations?.name ?? ''
}

export function isVolumeName(name: string): boolean {
  return /^[a-zA-Z0-9][\w.-]{1,254}$/.test(name)
}

function readFollows(labels: Labels): boolean | undefined {
  const text = labels[FOLLOW_LABEL]?.trim().toLowerCase()
  if (text === undefined) return undefined
  if (text === 'always' || text === 'true') return true
  if (text === 'never' || text === 'false') return false
  throw badLabel(labels, FOLLOW_LABEL, 'always or never')
}

function durationAtLeast(labels: Labels, name: string, leastMs: number): number | undefined {
  const ms = durationLabelMs(labels, name)
  if (ms !== undefined && ms < leastMs) throw badLabel(labels, name, `a duration of ${leastMs / 1000}s or more`)
  return ms
}

/** The backup labels of a volume; '' for those that are absent. */
export interface BackupPolicy {
  /** Name of the secret with the repository's settings. */
  readonly secret: string
  readonly schedule: string
  readonly keep: string
}

/** Reads the backup labels. The managers check the schedule's syntax separately. @throws ShoalError `invalid-spec` */
export function readBackupPolicy(labels: Labels): BackupPolicy {
  const [secret = '', schedule = '', keep = ''] = BACKUP_LABELS.map(name => labels[name]?.trim())
  if (secret !== '' && !/^\w[\w.-]*$/.test(secret))
    throw invalidSpec(`label ${BACKUP_LABEL} takes the name of a secret with the repository's settings`)
  if (!(BACKUP_LABEL in labels) && schedule + keep !== '')
    throw invalidSpec(
      `label ${schedule === '' ? KEEP : BACKUP_SCHEDULE_LABEL} needs a repository: add ${BACKUP_LABEL}=SECRET`,
    )
  if (keepOptions(keep) === undefined) throw badLabel(labels, KEEP, KEEP_SYNTAX)
  // An empty label on a mount exempts it from the backups of its service.
  return secret === '' ? { secret, schedule: '', keep: '' } : { secret, schedule, keep }
}

/** The options of `restic forget` for rules such as "last=3, daily=7"; undefined if one is invalid. */
export function keepOptions(text: string): readonly string[] | undefined {
  const rules = text
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(rule => rule !== '')
    .map(rule => rule.replace(/^(?:--)?keep-/, ''))
  return rules.every(rule => COUNTED.test(rule) || TIMED.test(rule)) ? rules.map(rule => `--keep-${rule}`) : undefined
}
