/** What a restore's plan has chosen, as text that takes the place of a backup's id in an order. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { decode, encode, make } from '../../../api/codec/codec.ts'
import type { BackupOrder, BackupRun, RestoreChoice } from '../../../api/generated/cluster-backups.ts'
import { backupError, RUN } from './records.ts'

export interface PinnedChoice extends RestoreChoice {
  /** The id of the backup, or its beginning; empty for the newest. */
  readonly backupId: string
}

/** The text begins with the backup's id. A leader of version 0.4.0 finds no such backup, and so restores nothing. */
export function choiceText({ backupId, isNamed, stacks, volumes }: PinnedChoice): string {
  const chosen = volumes.map(({ id, step, snapshot, data, bytes, reason, isLost }) => ({
    ...{ id, step, snapshot, data },
    ...{ bytes, reason, isLost },
  }))
  const encoded = encode('RestoreChoice', { isNamed, stacks, volumes: chosen })
  return `${backupId}.${Buffer.from(encoded).toString('base64url')}`
}

/** @param text of choiceText(), or what a user has typed @throws ShoalError `cluster-backup-failed` */
export function parseChoice(text: string): PinnedChoice {
  const [backupId = '', encoded] = text.split('.')
  if (encoded === undefined) return { ...make('RestoreChoice', { isNamed: backupId !== '' }), backupId }
  try {
    return { ...decode('RestoreChoice', Buffer.from(encoded, 'base64url')), backupId }
  } catch {
    throw backupError(`${text.slice(0, 80)} is neither the ID of a backup nor the choice of a plan`)
  }
}

export function choiceOfRun({ choice, order }: BackupRun): PinnedChoice {
  return parseChoice(choice || (order?.backupId ?? ''))
}

/** The runs that have restored a part of the same backup into this cluster. Repeating the command continues them. */
export function earlierRestores(view: StoreView, { backupId, isTrial }: BackupOrder): readonly BackupRun[] {
  const wanted = parseChoice(backupId).backupId
  return RUN.list(view)
    .map(({ value }) => value)
    .filter(({ order, restored }) => order?.stack === '' && order.isTrial === isTrial && restored.length > 0)
    .filter(run => choiceOfRun(run).backupId.startsWith(wanted))
}

/** The run that has not ended, and that the same command has started. Repeating the command follows it. */
export function runningRestore(view: StoreView, wanted: BackupOrder): BackupRun | undefined {
  const { backupId, isNamed } = parseChoice(wanted.backupId)
  return RUN.list(view)
    .map(({ value }) => value)
    .filter(({ order, endedAtMs, isCancelled }) => endedAtMs === 0 && !isCancelled && order?.action === 'restore')
    .filter(({ order }) => order?.stack === wanted.stack && order.settings === wanted.settings)
    .filter(({ order }) => order?.isTrial === wanted.isTrial)
    .find(run => choiceOfRun(run).isNamed === isNamed && choiceOfRun(run).backupId.startsWith(backupId))
}
