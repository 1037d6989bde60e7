/** Has the nodes save volumes, by the same jobs as `shoal volume backup`. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { groupsOf, type VolumeGroup } from '../../../../manager/store/groups/volume-group.ts'
import { make } from '../../../api/codec/codec.ts'
import type { SavedVolume } from '../../../api/generated/cluster-backups.ts'
import type { BackupJob, Volume } from '../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import { CLUSTER_BACKUP_SECRET } from '../../../api/swarm/volume/backup-settings.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { groupBy } from '../../../base/group-by.ts'
import { SNAPSHOT_POOL } from '../model.ts'
import type { CoveredVolume } from './coverage.ts'
import { backupError, backupPlanOf, isBeingRestored } from './records.ts'
import type { RunContext } from './run-context.ts'

/**
 * A job also fails if a task starts or its volume moves during the snapshot, which another try gets past. One that has
 * failed later than this is not repeated, since the whole backup waits for it.
 */
const RETRIED_WITHIN_MS = 30 * 60_000
/** How long a job waits for a move, a restore or another backup of the volume. */
const TURN_WAIT_MS = 3_600_000

/** Saves the volumes one group after the other. A volume that fails keeps its earlier snapshot, and names the error. */
export async function saveVolumes(run: RunContext, volumes: readonly CoveredVolume[]): Promise<readonly SavedVolume[]> {
  const saved: SavedVolume[] = []
  for (const alike of groupBy(
    volumes,
    ({ volume, secret }) => `${volume.nodeId} ${secret} ${volume.backups?.schedule ?? ''}`,
  ).values())
    for (const group of groupsOf(
      run.view,
      alike.map(({ volume }) => volume),
    )) {
      const members = alike.filter(({ volume }) => group.includes(volume))
      const [first] = members
      if (first === undefined) continue
      const hasOwnSchedule =
        run.order.reason === 'scheduled' && group.every(({ id }) => hasScheduledBackup(run.view.get('volume', id)))
      const attempt = (): Promise<string> => run.attempt(() => runJob(run, group, first))
      const startMs = run.nowMs
      let error = hasOwnSchedule ? '' : await attempt()
      if (error !== '' && run.nowMs - startMs < RETRIED_WITHIN_MS) error = await attempt()
      const results = members.map(member => lastSaved(run.view, member, error))
      if (first.secret !== '') await run.update(tx => keepSnapshots(tx, results))
      saved.push(...results)
    }
  return saved
}

/** A running job may remove the last backup, and one from before a restore has other data. */
function hasScheduledBackup(volume: Volume | undefined): boolean {
  const { schedule = '', last, job } = volume?.backups ?? {}
  return schedule !== '' && job === undefined && last !== undefined && last.atMs >= (volume?.epochAtMs ?? 0)
}

/** Exempts snapshots from the retention of their volumes' own repository, until the cluster's retention lets go. */
function keepSnapshots(tx: StoreTx, saved: readonly SavedVolume[]): void {
  for (const { id, snapshot } of saved) {
    const volume = tx.get('volume', id)
    const ids = volume?.backups?.kept?.ids ?? []
    if (volume?.backups !== undefined && snapshot !== '' && !ids.includes(snapshot))
      tx.update('volume', { ...volume, backups: { ...volume.backups, kept: { ids: [...ids, snapshot] } } })
  }
}

async function runJob(run: RunContext, group: VolumeGroup, { stack, secret }: CoveredVolume): Promise<void> {
  const current = (view: StoreView): readonly Volume[] => group.flatMap(({ id }) => view.get('volume', id) ?? [])
  const job = newJob(run, group, secret)
  const isRestore = run.order.action === 'restore'
  const obstacleIn = (view: StoreView): string | undefined => {
    if (!isRestore && isBeingRestored(view, stack)) return 'the restore of its stack'
    if (current(view).some(({ move }) => move !== undefined && !run.owns(move.id))) return 'its move or restore'
    return !isRestore && current(view).some(({ backups }) => backups?.job) ? 'another backup of it' : undefined
  }
  const start = (tx: StoreTx): boolean => {
    if (obstacleIn(tx) !== undefined) return false
    // A restore waits for no other backup.
    const displaced = current(tx).map(({ backups }) => backups?.job?.id)
    endJobs(tx, id => displaced.includes(id))
    for (const volume of current(tx))
      tx.update('volume', { ...volume, backups: { ...(volume.backups ?? make('VolumeBackups', {})), job } })
    return true
  }
  const names = group.map(volumeName).join(', ')
  const node = run.view.get('node', group[0].nodeId)
  if (node !== undefined && !supports(node, 'cluster-backups'))
    throw backupError(`its node needs ${versionNeeded('cluster-backups')}`)
  while (!(await run.update(start))) {
    run.progress = `${names} waits for ${obstacleIn(run.view) ?? 'its turn'}`
    if (!(await run.until(view => obstacleIn(view) === undefined, isRestore ? 0 : TURN_WAIT_MS)))
      throw backupError(`${obstacleIn(run.view)} has not ended`)
  }
  run.progress = `Saving ${names} on ${group[0].hostname}`
  await run.until(view => current(view).every(({ backups }) => backups?.job?.id !== job.id))
  const failed = current(run.view).find(({ backups }) => backups?.last?.jobId !== job.id)
  const failure = failed?.backups?.failure
  if (failed !== undefined) throw backupError(failure?.transferId === job.id ? failure.message : 'its backup was ended')
}

function newJob(run: RunContext, group: VolumeGroup, secret: string): BackupJob {
  const job = { id: run.ownId(run.createId()), mayInit: false, isScheduled: false }
  if (secret === '') return { ...job, secret: CLUSTER_BACKUP_SECRET, keep: '', pool: SNAPSHOT_POOL }
  // The cluster's retention cannot reach into another repository, so the volume's own rules apply there. A deployment
  // or a restore does not wait for that.
  const keep =
    ['deployment', 'restore'].includes(run.order.reason) || run.order.action === 'restore'
      ? ''
      : settingsOf(group[0]).backup.keep
  return { ...job, secret, keep: keep && `within=7d,${keep}`, pool: 'own' }
}

/** Takes jobs from their nodes, which then stop the hook and restic. That is no failure of the volume. */
export function endJobs(tx: StoreTx, isChosen: (jobId: string) => boolean): void {
  for (const volume of tx.list('volume')) {
    const { backups } = volume
    if (backups?.job !== undefined && isChosen(backups.job.id))
      tx.update('volume', { ...volume, backups: { ...backups, job: undefined } })
  }
}

function lastSaved(view: StoreView, { volume, stack, secret }: CoveredVolume, error: string): SavedVolume {
  const last = view.get('volume', volume.id)?.backups?.last
  const fields = { id: volume.id, stack, secret, error }
  if (last === undefined || (secret === '' && last.repository !== backupPlanOf(view)?.repository))
    return make('SavedVolume', fields)
  return {
    ...fields,
    snapshot: last.id,
    atMs: last.atMs,
    bytes: last.volumeBytes[volumeName(volume)] ?? last.bytes,
    pauseMs: last.pauseMs ?? 0,
  }
}
