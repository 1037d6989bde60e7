import { join } from 'node:path'
import { expiryOf } from '../../../../agent/engine/volume/kept-volumes.ts'
import { sentRecordPath } from '../../../../agent/engine/volume/sent-record.ts'
import { VOLUME_NODE_RPC } from '../../../api/generated/methods.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { expiryNowMs } from '../../../base/clock.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import type { OwnerMark } from './owner-marks.ts'
import type { TreeMetadata } from './tree-store.ts'
import type { VolumeHost } from './volume-host.ts'

/** Timeout for asking the leader whether data may be deleted. Long enough to cover a leader election. */
const LEADER_TIMEOUT_MS = 10_000

export function dataFolderOf({ volumesFolder }: Pick<VolumeHost, 'volumesFolder'>, name: string): string {
  return join(volumesFolder, name, '_data')
}

/**
 * Renames a volume's data into an ordinary volume `NAME.epoch-N`. The original volume stays, empty, since stopped
 * containers may refer to it.
 * @param mark the data's owner mark; data that does not belong to this volume record is kept indefinitely
 */
export async function setAsideVolumeData(host: VolumeHost, volume: Volume, mark: OwnerMark | undefined): Promise<void> {
  const name = volumeName(volume)
  const data = dataFolderOf(host, name)
  if (!(await host.files.isEmpty(data))) {
    refuseDedicatedMount(host, name)
    const suffix = `epoch-${mark?.epoch ?? 0}`
    await host.engine.keptVolumes.setAside({ name, suffix, data, isForGood: mark?.id !== volume.id })
  }
  host.files.makeFolderSync(data, 0o755)
  host.files.remove(sentRecordPath(data))
  await host.files.syncFolder(join(host.volumesFolder, name))
  await host.engine.keptVolumes.rewrite(name)
}

/**
 * Asks the leader about a complete copy that no record refers to, and preserves the copy as the volume `NAME.copy`
 * unless newer data is safe.
 * @returns false if the tree must stay for now
 */
export async function releaseOrSetAsideCopy(
  host: VolumeHost,
  { volumeId, metadata, data }: Readonly<{ volumeId: string; metadata: TreeMetadata; data: string }>,
  signal: AbortSignal,
): Promise<boolean> {
  const { copyOf, source } = metadata
  // Data staged by a restore can be deleted, since the backup repository still has it.
  if (copyOf === undefined) return true
  const { fate } = await host.leader
    .call(VOLUME_NODE_RPC.judgeCopy, { volumeId, epoch: source?.epoch ?? 0 }, { signal, timeoutMs: LEADER_TIMEOUT_MS })
    .catch(() => ({ fate: 'undecided' }))
  if (fate === 'undecided') return false
  if (fate !== 'superseded' || copyOf.nodeId !== host.nodeId)
    await host.engine.keptVolumes.setAside({ name: copyOf.name, suffix: 'copy', data, isForGood: fate === 'last' })
  return true
}

/** Asks the leader which of the volumes a prune must keep. Returns all of them if the leader does not respond. */
export async function fetchVolumesToKeepOnPrune(
  { leader, logger }: VolumeHost,
  names: readonly string[],
): Promise<readonly string[]> {
  try {
    return (await leader.call(VOLUME_NODE_RPC.findNeeded, { names }, { timeoutMs: LEADER_TIMEOUT_MS })).names
  } catch (err) {
    logger.warn('named volumes are kept, since the leader does not say which ones services need', { err })
    return names
  }
}

/** Returns the mount point of a disk that is mounted for this volume alone, if any. */
export function dedicatedMountOf({ kernel, volumesFolder }: VolumeHost, name: string): string | undefined {
  return kernel.mounts.under(join(volumesFolder, name))[0]
}

/**
 * @throws ShoalError `volume-transfer-failed` if a disk is mounted at the volume, so that its data cannot be renamed
 */
export function refuseDedicatedMount(host: VolumeHost, name: string): void {
  const mount = dedicatedMountOf(host, name)
  if (mount !== undefined)
    throw new ShoalError(
      'failed-precondition',
      'volume-transfer-failed',
      `a disk is mounted at ${mount}: unmount it first`,
    )
}

/** Deletes expired set-aside volumes, unless a container or the cluster needs them. */
export async function removeExpired({ engine, clock }: VolumeHost): Promise<void> {
  const expired = engine.volumeIndex.all().filter(record => (expiryOf(record) ?? Infinity) <= expiryNowMs(clock))
  const kept = await engine.keptVolumes.among(expired)
  for (const { name } of expired) if (!kept.has(name)) await removeVolumeIfUnused({ engine }, name)
}

/** Removes a volume unless it is in use. Containers of exited tasks do not count: they are kept only for their logs. */
export async function removeVolumeIfUnused({ engine }: Pick<VolumeHost, 'engine'>, name: string): Promise<void> {
  const filters = { volume: [name], status: ['exited'], label: ['com.docker.swarm.task.id'] }
  const ended = (await engine.containers.list({ all: true, filters })).map(({ Id = '' }) => Id)
  await engine.keptVolumes.removeDespite(name, ended).catch((error: unknown) => {
    if (!hasCode(error, 'volume-in-use')) throw error
  })
}
