import { badLabel, type Labels } from '../labels/label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'

export const BACKUP_LABEL = 'shoal.volume.backup'
export const BACKUP_SCHEDULE_LABEL = 'shoal.volume.backup.schedule'
const KEEP = 'shoal.volume.backup.keep'
export const BACKUP_LABELS = [BACKUP_LABEL, BACKUP_SCHEDULE_LABEL, KEEP]

const COUNTED = /^(?:last|hourly|daily|weekly|monthly|yearly)=[1-9]\d{0,5}$/
const TIMED = /^within(?:-(?:hourly|daily|weekly|monthly|yearly))?=(?:[1-9]\d{0,3}[ymdh]){1,4}$/
export const KEEP_SYNTAX =
  'a list such as last=3,daily=7,within=30d; the rules are last, hourly, daily, weekly, monthly, yearly and within'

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
