/** Takes the steps of src/features/cluster-backups/node/answer-call.ts, on the simulated repositories. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { RepositoryAnswer, RepositoryCall } from '../../../../src/api/generated/cluster-backups.ts'
import { parseBackupSettings } from '../../../../src/api/swarm/volume/backup-settings.ts'
import { SNAPSHOT_POOL } from '../../../../src/features/cluster-backups/model.ts'
import { serveRepositoryCalls, type AnswerCall } from '../../../../src/features/cluster-backups/node/feature.ts'
import type { Daemon } from '../host.ts'
import type { World } from '../world.ts'
import { expiredBy, type Archive, type Snapshot } from './archive.ts'
import { MAIN_ADDRESS, type SimRepository } from './sim-repository.ts'

export const CLUSTER_SETTINGS = `${settingsFor(MAIN_ADDRESS)}SHOAL_STATE_KEY=0123456789abcdef\n`

export function settingsFor(address: string): string {
  return `RESTIC_REPOSITORY=${address}\nRESTIC_PASSWORD=passphrase\n`
}

/** Answers the calls of the host's manager for as long as the daemon runs. */
export function serveRepository(daemon: Daemon, repository: SimRepository): void {
  const { world, host, dialer, clock } = daemon
  const client = dialer.dial(host.manager.localAddress)
  const answer: AnswerCall = async (call, signal) => {
    const address = parseBackupSettings(call.settings).repository
    await repository.reach(address, clock, signal)
    return answerOf(world, repository, address, call)
  }
  const manager = () => (host.isManager ? client : undefined)
  void serveRepositoryCalls({ ...daemon, manager }, answer, new AbortController().signal)
}

function answerOf(
  world: World,
  repository: SimRepository,
  address: string,
  { verb, entry = make('BackupEntry', {}), manifest = make('BackupManifest', {}), keep, ids }: RepositoryCall,
): Partial<RepositoryAnswer> {
  const { archive } = repository
  if (verb === 'load') {
    const found = archive.backups.find(each => each.entry.id === entry.id)
    return found === undefined ? { error: `there is no snapshot ${entry.id}` } : { manifest: found.manifest }
  }
  if (verb === 'save') {
    const id = archive.nextId
    archive.allBackups.push({ entry: { ...entry, id }, manifest })
    world.log(`  backup ${id}: ${entry.reason}, of ${entry.stacks.join()}, with ${entry.failures} failures`)
    world.count(`backup: ${entry.reason}, ${entry.failures > 0 ? 'incomplete' : 'complete'}`)
    repository.checkListed()
    return { ids: [id] }
  }
  if (verb === 'forget') {
    for (const id of ids) {
      archive.deleted.add(id)
      world.log(`  backup ${id} is deleted`)
      world.count('retention: a backup of the cluster is deleted')
    }
    const used = [entry, ...archive.backups.map(each => each.entry)].flatMap(({ snapshots }) => snapshots)
    const pool = archive.snapshots.filter(each => each.series.endsWith(`/${SNAPSHOT_POOL}`))
    repository.forget(pool.filter(each => seriesOf(each) === entry.series && !used.includes(each.id)))
  }
  return { ...listOf(archive, address), ids: verb === 'expire' ? expiredIds(archive, entry.series, keep) : [] }
}

function listOf({ backups, snapshots }: Archive, address: string): Partial<RepositoryAnswer> {
  const all = snapshots
    .filter(each => each.address === address)
    .map(each => ({ ...each, original: '', series: seriesOf(each) }))
  return { entries: address === MAIN_ADDRESS ? backups.map(({ entry }) => entry) : [], snapshots: { all } }
}

/** Complete backups are counted among themselves. */
function expiredIds({ backups }: Archive, series: string, keep: string): readonly string[] {
  const all = backups.map(({ entry }) => entry).filter(each => each.series === series && each.reason === 'scheduled')
  const complete = all.filter(({ failures }) => failures === 0)
  return [...expiredBy(keep, complete), ...expiredBy(keep, all).filter(({ failures }) => failures > 0)].map(
    ({ id }) => id,
  )
}

function seriesOf({ clusterId, incarnation }: Snapshot): string {
  return [clusterId, incarnation ?? []].flat().join('.')
}
