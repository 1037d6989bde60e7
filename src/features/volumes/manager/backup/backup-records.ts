import { isDeepStrictEqual } from 'node:util'
import { make } from '../../../../api/codec/codec.ts'
import { supports, versionNeeded } from '../../../../api/swarm/capability.ts'
import type { BackupJob, BackupResult, Node, Volume, VolumeBackups } from '../../../../api/generated/objects.ts'
import { settingsOf } from '../../../../api/swarm/volume/volume-labels.ts'
import { delayAfter } from '../../../../base/async/backoff.ts'

/** The steps of a backup, as changes of one record. All records of a job take them in one transaction. */

const MESSAGE_LENGTH_MAX = 1_000
const RETRY_FIRST_MS = 60_000
const RETRY_LIMIT_MS = 3_600_000

export function backupsOf(volume: Volume): VolumeBackups {
  return volume.backups ?? make('VolumeBackups', {})
}

/** The volumes of a group that go into one backup with `volume`: those that have data, and the same repository. */
export function peersOf(group: readonly Volume[], volume: Volume): readonly Volume[] {
  const policyOf = (each: Volume) => [settingsOf(each).backup, each.spec?.backupStack]
  return group.filter(each => each.hasData && isDeepStrictEqual(policyOf(each), policyOf(volume)))
}

/** Why the node cannot back the volumes up now; undefined if it can. */
export function whyNoBackup(volumes: readonly Volume[], node: Node | undefined): string | undefined {
  const host = volumes[0]?.hostname ?? ''
  if (node === undefined) return `its node ${host} was removed`
  if (node.status?.state === 'down') return `its node ${host} is down`
  if (!supports(node, 'sticky-volumes')) return `its node ${host} needs ${versionNeeded('sticky-volumes')} for backups`
  if (volumes.some(({ move }) => move !== undefined)) return 'it is being moved or restored'
  if (volumes.some(({ missing }) => missing !== undefined)) return 'its data is missing'
  return undefined
}

export function beginBackup(volume: Volume, job: BackupJob): Volume {
  return { ...volume, backups: { ...backupsOf(volume), job } }
}

export function completeBackup(volume: Volume, last: BackupResult): Volume {
  const { job: _done, failure: _failure, ...backups } = backupsOf(volume)
  return { ...volume, backups: { ...backups, last } }
}

/** A scheduled backup is tried again after a minute, doubling up to an hour, unless its next time comes first. */
export function failBackup(volume: Volume, message: string, nowMs: number): Volume {
  const { job, ...backups } = backupsOf(volume)
  if (job === undefined) return volume
  const count = (backups.failure?.count ?? 0) + 1
  const retryAtMs = nowMs + delayAfter(count, { baseMs: RETRY_FIRST_MS, maxMs: RETRY_LIMIT_MS })
  const failure = {
    message: message.slice(0, MESSAGE_LENGTH_MAX),
    atMs: nowMs,
    count,
    transferId: job.id,
    nodeId: volume.nodeId,
  }
  const nextAtMs = job.isScheduled ? Math.min(backups.nextAtMs, retryAtMs) : backups.nextAtMs
  return { ...volume, backups: { ...backups, failure, nextAtMs } }
}
