import type { Backup } from '../../../../api/generated/backups.ts'
import type { ReplicaHostname } from '../../../../api/generated/objects.ts'
import { listSnapshots, type ResticSnapshot, type SnapshotList } from '../../../../daemon/restic/list-snapshots.ts'
import type { Restic } from '../../../../daemon/restic/restic.ts'

/**
 * Tag of a valid backup. restic also saves snapshots with missing files, so a backup counts only once this tag has
 * replaced `incomplete`. Deleting bad snapshots afterwards would fail if the daemon died in between.
 */
export const COMPLETE_TAG = 'complete'
export const INCOMPLETE_TAG = 'incomplete'
/**
 * Tag of a receipt: an empty snapshot that marks another snapshot as complete until it can be retagged. Retagging needs
 * the exclusive lock, which another backup or restore may block for hours.
 */
export const RECEIPT_TAG_PREFIX = 'confirms='
/**
 * Tag of a backup that was read in place. Once it is complete, its files are proven to match their ctimes, so the next
 * one may skip those that still have them. In any other snapshot, a file may have changed while restic read it.
 */
export const IN_PLACE_TAG = 'in-place'
/** Validates volume names read from snapshot tags, since they are used in paths and patterns. */
const VOLUME_NAME_PATTERN = /^[a-zA-Z0-9][\w.-]*$/

export interface FoundBackups extends Pick<SnapshotList, 'warnings'> {
  /** Oldest first. */
  readonly backups: readonly Backup[]
}

export function tagsOf(backup: Omit<Backup, 'id' | 'atMs' | 'hostname'>): readonly string[] {
  return [
    'shoal',
    `cluster=${backup.clusterId}`,
    `series=${backup.series}`,
    ...(backup.incarnation === undefined ? [] : [`incarnation=${backup.incarnation}`]),
    ...backup.volumes.map(name => `volume=${name}`),
    ...backup.volumeIds.map(id => `volume-id=${id}`),
    ...backup.services.map(name => `service=${name}`),
    ...backup.images.map(name => `image=${name}`),
    ...new Set(backup.hostnames.map(replicaTag)),
    `bytes=${backup.bytes}`,
    ...(backup.hasHoles ? ['sparse'] : []),
  ]
}

function snapshotToBackup({ id, time, hostname = '', tags = [] }: ResticSnapshot): Backup {
  const values = (key: string): string[] =>
    tags.filter(tag => tag.startsWith(`${key}=`)).map(tag => tag.slice(key.length + 1))
  const incarnation = Number(values('incarnation')[0])
  return {
    id,
    atMs: Date.parse(time),
    hostname,
    clusterId: values('cluster')[0] ?? '',
    // The tag ends with the backup's retention pool, if it has one.
    series: values('series')[0]?.split('/')[0] ?? '',
    ...(Number.isSafeInteger(incarnation) && { incarnation }),
    volumes: values('volume').filter(name => VOLUME_NAME_PATTERN.test(name)),
    volumeIds: values('volume-id'),
    services: values('service'),
    images: values('image'),
    bytes: Number(values('bytes').find(text => /^\d{1,15}$/.test(text)) ?? 0),
    hasHoles: tags.includes('sparse'),
    hostnames: values('replica').flatMap(replicaInTag),
  }
}

/** URL-encoded, because a mount target may contain commas, which separate tags. */
function replicaTag({ service, slot, target, hostname }: ReplicaHostname): string {
  return `replica=${new URLSearchParams({ service, slot: String(slot), target, hostname }).toString()}`
}

function replicaInTag(text: string): readonly ReplicaHostname[] {
  const { service = '', slot = '', target = '', hostname = '' } = Object.fromEntries(new URLSearchParams(text))
  const isValid = /^[a-z0-9-]{1,63}$/.test(hostname) && /^\d{1,9}$/.test(slot)
  return isValid ? [{ service, slot: Number(slot), target, hostname }] : []
}

/** The snapshots of volumes that have all of `tags`. */
export function findSnapshots(restic: Restic, tags: readonly string[], signal: AbortSignal): Promise<SnapshotList> {
  return listSnapshots(restic, ['shoal', ...tags], signal)
}

/**
 * Returns the snapshots that are still tagged `incomplete`, but that a receipt (see RECEIPT_TAG_PREFIX) marks as
 * complete.
 */
export function snapshotsCompleteByReceipt(snapshots: readonly ResticSnapshot[]): readonly ResticSnapshot[] {
  const ids = snapshots.flatMap(each => receiptTargetId(each) ?? [])
  return snapshots.filter(({ id, tags }) => tags?.includes(INCOMPLETE_TAG) && ids.some(short => id.startsWith(short)))
}

/** The snapshots that count as backups. */
export function completeSnapshots(snapshots: readonly ResticSnapshot[]): readonly ResticSnapshot[] {
  const confirmed = snapshotsCompleteByReceipt(snapshots)
  return snapshots.filter(each => each.tags?.includes(COMPLETE_TAG) || confirmed.includes(each))
}

/** Snapshots of failed backups, and receipts that are no longer needed. */
export function leftoverSnapshots(snapshots: readonly ResticSnapshot[]): readonly ResticSnapshot[] {
  const confirmed = snapshotsCompleteByReceipt(snapshots)
  return snapshots.filter(each => {
    const target = receiptTargetId(each)
    if (target !== undefined) return !confirmed.some(({ id }) => id.startsWith(target))
    return each.tags?.includes(INCOMPLETE_TAG) && !confirmed.includes(each)
  })
}

function receiptTargetId({ tags = [] }: ResticSnapshot): string | undefined {
  return tags.find(tag => tag.startsWith(RECEIPT_TAG_PREFIX))?.slice(RECEIPT_TAG_PREFIX.length) || undefined
}

/** Complete backups. An empty `volume` or `backupId` matches all. */
export async function findBackups(
  restic: Restic,
  { volume, backupId }: { readonly volume: string; readonly backupId: string },
  signal: AbortSignal,
): Promise<FoundBackups> {
  const { snapshots, warnings } = await findSnapshots(restic, [], signal)
  // Also match the original id: retagging changes a snapshot's id, and a user may have saved the old id.
  const backups = completeSnapshots(snapshots)
    .filter(({ id, original }) => id.startsWith(backupId) || original?.startsWith(backupId))
    .map(snapshotToBackup)
    .filter(({ volumes }) => volume === '' || volumes.includes(volume))
  return { backups, warnings }
}
