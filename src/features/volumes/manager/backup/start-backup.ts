import type { CancelBackupRequest, StartBackupRequest } from '../../../../api/generated/backups.ts'
import { KEEP_SYNTAX, keepOptions } from '../../../../api/swarm/volume/backup-labels.ts'
import { settingsOf } from '../../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../../base/errors.ts'
import type { StoreTx } from '../../../../../manager/store/object-store.ts'
import { findVolume } from '../find-volume.ts'
import type { MoveContext } from '../move-volume.ts'
import { groupOf } from '../volume-group.ts'
import { beginBackup, failBackup, peersOf, whyNoBackup } from './backup-records.ts'
import { resolveRepository, secretOfLabel } from './repository-settings.ts'

/** @throws ShoalError `backup-refused` (failed-precondition), `bad-backup-settings`, and as findVolume() */
export function startBackup(tx: StoreTx, id: string, request: StartBackupRequest, context: MoveContext): void {
  const { name, mayInit } = request
  if (keepOptions(request.keep) === undefined)
    throw new ShoalError('invalid-argument', 'bad-parameter', `--keep takes ${KEEP_SYNTAX}`)
  const volume = findVolume(tx, name, request.from, context)
  const { secret } = resolveRepository(tx, request.repository, volume)
  const peers = peersOf(groupOf(tx, volume), volume)
  const why = whyNoBackup([volume, ...peers], tx.get('node', volume.nodeId))
  if (why !== undefined || !volume.hasData)
    throw refused(`cannot back up volume ${name}: ${why ?? 'it has no data yet'}`)
  if (peers.some(({ backups }) => backups?.job !== undefined))
    throw refused(`volume ${name} is being backed up; wait, or end that with --cancel`)
  // The label's retention is meant for the label's repository.
  const keep = request.keep || (secret === secretOfLabel(tx, volume) ? settingsOf(volume).backup.keep : '')
  for (const peer of peers) tx.update('volume', beginBackup(peer, { id, secret, keep, mayInit, isScheduled: false }))
}

export function cancelBackup(tx: StoreTx, { name, from }: CancelBackupRequest, context: MoveContext): void {
  const job = findVolume(tx, name, from, context).backups?.job
  if (job === undefined) throw refused(`volume ${name} is not being backed up`)
  for (const volume of tx.list('volume').filter(({ backups }) => backups?.job?.id === job.id)) {
    // Without isScheduled it is not tried again before its next time.
    const cancelled = beginBackup(volume, { ...job, isScheduled: false })
    tx.update('volume', failBackup(cancelled, 'cancelled on request', context.nowMs))
  }
}

function refused(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'backup-refused', message)
}
