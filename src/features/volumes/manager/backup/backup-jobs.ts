import { isDeepStrictEqual } from 'node:util'
import type { StoreTx, StoreView } from '../../../../../manager/store/object-store.ts'
import { backupSecretName } from '../../../../../manager/store/volume-records.ts'
import { make } from '../../../../api/codec/codec.ts'
import type { CancelBackupRequest, RepositoryRef, StartBackupRequest } from '../../../../api/generated/backups.ts'
import type {
  BackupJob,
  BackupResult,
  Node,
  Volume,
  VolumeBackups,
  VolumeFailure,
} from '../../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../../api/swarm/capability.ts'
import {
  BACKUP_LABEL,
  KEEP_SYNTAX,
  keepOptions,
  settingsOf,
  type BackupPolicy,
} from '../../../../api/swarm/volume/volume-labels.ts'
import {
  badSettings,
  CLUSTER_BACKUP_SECRET,
  decodeSettings,
  settingsForNodes,
} from '../../../../api/swarm/volume/backup-settings.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { findOrRegisterVolume } from '../find-volume.ts'
import type { VolumeRequestContext } from '../move-volume.ts'
import { groupOf } from '../../../../../manager/store/groups/volume-group.ts'

/**
 * Starts an on-demand backup by adding a job to the volume records.
 * @throws ShoalError `backup-refused` (failed-precondition), `bad-backup-settings`, and as findOrRegisterVolume()
 */
export function startBackup(tx: StoreTx, id: string, request: StartBackupRequest, context: VolumeRequestContext): void {
  const { name, mayInit } = request
  if (keepOptions(request.keep) === undefined)
    throw new ShoalError('invalid-argument', 'bad-parameter', `--keep takes ${KEEP_SYNTAX}`)
  const volume = findOrRegisterVolume(tx, name, request.from, context)
  const { secret } = resolveRepository(tx, request.repository, volume)
  const peers = volumesBackedUpWith(groupOf(tx, volume), volume)
  const why = whyCannotBackUp([volume, ...peers], tx.get('node', volume.nodeId))
  if (why !== undefined || !volume.hasData)
    throw backupRefusedError(`cannot back up volume ${name}: ${why?.message ?? 'it has no data yet'}`)
  if (peers.some(({ backups }) => backups?.job !== undefined))
    throw backupRefusedError(`volume ${name} is being backed up; wait, or end that with --cancel`)
  // The retention policy in the volume's labels applies only to the repository named in those labels.
  const policy = secret === repositorySecretNameOf(tx, volume) ? settingsOf(volume).backup : undefined
  const job = {
    id,
    secret,
    mayInit,
    isScheduled: false,
    ...(request.keep === '' ? manualRetention(policy) : { keep: request.keep }),
  }
  for (const peer of peers) tx.update('volume', withBackupJob(peer, job))
}

/** A backup by hand often follows an accident, so it displaces neither a scheduled one nor one of the last day. */
function manualRetention(policy: BackupPolicy | undefined): Pick<BackupJob, 'keep' | 'pool'> {
  if (policy === undefined || policy.keep === '') return { keep: '' }
  // Of two `within` rules, restic takes the last.
  return { keep: `within=1d,${policy.keep}`, ...(policy.schedule !== '' && { pool: 'manual' }) }
}

export function cancelBackup(tx: StoreTx, { name, from }: CancelBackupRequest, context: VolumeRequestContext): void {
  const job = findOrRegisterVolume(tx, name, from, context).backups?.job
  if (job === undefined) throw backupRefusedError(`volume ${name} is not being backed up`)
  for (const volume of tx.list('volume').filter(({ backups }) => backups?.job?.id === job.id)) {
    // Clear isScheduled, so that the cancelled backup is not retried before its next scheduled run.
    const cancelled = withBackupJob(volume, { ...job, isScheduled: false })
    tx.update('volume', failBackup(cancelled, { message: 'cancelled on request', isInterruption: true }, context.nowMs))
  }
}

function backupRefusedError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'backup-refused', message)
}

// State transitions of a backup, each on one volume record. All volumes of a job change in one transaction.

const FAILURE_MESSAGE_LENGTH_MAX = 1_000
const RETRY_FIRST_MS = 60_000
const RETRY_BACKOFF_MAX_MS = 3_600_000

export function backupStateOf(volume: Volume): VolumeBackups {
  return volume.backups ?? make('VolumeBackups', {})
}

/** The volumes of a group that go into one backup with `volume`: those that have data, and the same repository. */
export function volumesBackedUpWith(group: readonly Volume[], volume: Volume): readonly Volume[] {
  const policyOf = (each: Volume) => [settingsOf(each).backup, each.spec?.backupStack]
  return group.filter(each => each.hasData && isDeepStrictEqual(policyOf(each), policyOf(volume)))
}

type BackupFailure = Pick<VolumeFailure, 'message' | 'isInterruption'>

/** Why the node cannot back the volumes up now; undefined if it can. */
export function whyCannotBackUp(volumes: readonly Volume[], node: Node | undefined): BackupFailure | undefined {
  const host = volumes[0]?.hostname ?? ''
  if (node === undefined) return { message: `its node ${host} was removed` }
  if (node.status?.state === 'down') return { message: `its node ${host} is down`, isInterruption: true }
  if (!supports(node, 'sticky-volumes'))
    return { message: `its node ${host} needs ${versionNeeded('sticky-volumes')} for backups` }
  if (volumes.some(({ move }) => move !== undefined))
    return { message: 'it is being moved or restored', isInterruption: true }
  if (volumes.some(({ missing }) => missing !== undefined)) return { message: 'its data is missing' }
  return undefined
}

export function withBackupJob(volume: Volume, job: BackupJob): Volume {
  return { ...volume, backups: { ...backupStateOf(volume), job } }
}

export function completeBackup(volume: Volume, last: BackupResult): Volume {
  const { job: _done, failure: _failure, ...backups } = backupStateOf(volume)
  return { ...volume, backups: { ...backups, last } }
}

/**
 * Records a failed backup. A scheduled backup is retried with a backoff from one minute up to an hour, unless its next
 * run comes first.
 */
export function failBackup(volume: Volume, { message, isInterruption = false }: BackupFailure, nowMs: number): Volume {
  const { job, ...backups } = backupStateOf(volume)
  if (job === undefined) return volume
  const count = (backups.failure?.count ?? 0) + 1
  const retryAtMs = nowMs + delayAfter(count, { baseMs: RETRY_FIRST_MS, maxMs: RETRY_BACKOFF_MAX_MS })
  const failure = {
    message: message.slice(0, FAILURE_MESSAGE_LENGTH_MAX),
    atMs: nowMs,
    count,
    isInterruption,
    transferId: job.id,
    nodeId: volume.nodeId,
  }
  const nextAtMs = job.isScheduled ? Math.min(backups.nextAtMs, retryAtMs) : backups.nextAtMs
  return { ...volume, backups: { ...backups, failure, nextAtMs } }
}

/** The secret that the volume's label names; '' without the label. */
export function repositorySecretNameOf(view: StoreView, volume: Volume): string {
  return backupSecretName(view, settingsOf(volume).backup.secret, volume.spec?.backupStack)
}

/** Reads and validates the repository settings in a secret. @throws ShoalError `bad-backup-settings` */
export function readRepositorySecret(view: StoreView, name: string): string {
  const spec = view.findByName('secret', name)?.spec
  if (spec === undefined) throw badSettings(`there is no secret ${name}; create it with \`shoal secret create\``)
  if (spec.driver !== undefined || spec.templating !== undefined)
    throw badSettings(`secret ${name} has a driver or a template; backups need a plain one`)
  const text = decodeSettings(spec.data)
  return settingsForNodes(text)
}

/**
 * Returns the validated repository settings for a request, with the name of the secret they came from, if any.
 * @throws ShoalError `bad-backup-settings`
 */
export function resolveRepository(view: StoreView, ref: RepositoryRef | undefined, volume?: Volume): RepositoryRef {
  if (ref !== undefined && ref.settings !== '') {
    if (ref.secret !== '') throw badSettings('give either a secret or settings')
    return { ...ref, settings: settingsForNodes(ref.settings) }
  }
  const secret =
    ref?.secret ||
    (volume === undefined ? '' : repositorySecretNameOf(view, volume)) ||
    (view.findByName('secret', CLUSTER_BACKUP_SECRET) ? CLUSTER_BACKUP_SECRET : '')
  if (secret === '')
    throw badSettings(
      `no repository is named; use --settings, --secret or --repository, or the service's label ${BACKUP_LABEL}. ` +
        '"shoal backup enable" backs up all volumes',
    )
  return { secret, settings: readRepositorySecret(view, secret) }
}
