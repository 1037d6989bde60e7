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
import { backupError, backupPlanOf } from './records.ts'
import { RunContext } from './run-context.ts'

/** A job also fails if a task starts or its volume moves during the snapshot, which another try gets past. */
const ATTEMPTS_MAX = 2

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
      const secret = members[0]?.secret ?? ''
      const hasOwnSchedule =
        run.order.reason === 'scheduled' && group.every(({ backups }) => backups?.schedule && backups.last)
      let error = ''
      for (let attempt = 0; !hasOwnSchedule && attempt < ATTEMPTS_MAX && (attempt === 0 || error !== ''); attempt++)
        error = await run.attempt(() => runJob(run, group, secret))
      saved.push(...members.map(member => lastSaved(run.view, member, error)))
    }
  return saved
}

async function runJob(run: RunContext, group: VolumeGroup, secret: string): Promise<void> {
  const current = (view: StoreView): readonly Volume[] => group.flatMap(({ id }) => view.get('volume', id) ?? [])
  const isIdle = (view: StoreView): boolean =>
    current(view).every(({ move, backups }) => (move ?? backups?.job) === undefined)
  const { keep } = settingsOf(group[0]).backup
  const job: BackupJob = {
    id: run.createId(),
    mayInit: false,
    isScheduled: false,
    // The cluster's retention cannot reach into another repository, so the volume's own rules apply there.
    ...(secret === ''
      ? { secret: CLUSTER_BACKUP_SECRET, keep: '', pool: SNAPSHOT_POOL }
      : { secret, keep: keep && `within=7d,${keep}`, pool: 'own' }),
  }
  const start = (tx: StoreTx): boolean => {
    if (!isIdle(tx)) return false
    for (const volume of current(tx))
      tx.update('volume', { ...volume, backups: { ...(volume.backups ?? make('VolumeBackups', {})), job } })
    return true
  }
  run.progress = `Saving ${group.map(volumeName).join(', ')} on ${group[0].hostname}`
  const node = run.view.get('node', group[0].nodeId)
  if (node !== undefined && !supports(node, 'cluster-backups'))
    throw backupError(`its node needs ${versionNeeded('cluster-backups')}`)
  while (!(await run.update(start))) await run.until(isIdle)
  await run.until(view => current(view).every(({ backups }) => backups?.job?.id !== job.id))
  const failed = current(run.view).find(({ backups }) => backups?.last?.jobId !== job.id)
  if (failed !== undefined) throw backupError(failed.backups?.failure?.message ?? 'its backup was cancelled')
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
