import { join } from 'node:path'
import { expiryOf } from '../../../../agent/engine/volume/kept-volumes.ts'
import { VOLUME_NODE_RPC } from '../../../api/generated/methods.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import type { OwnerMark } from './owner-marks.ts'
import type { TreeMetadata } from './tree-store.ts'
import type { VolumeHost } from './volume-host.ts'

/** A prune waits this long for the leader, which covers an election. */
const LEADER_TIMEOUT_MS = 10_000

export function dataFolderOf({ volumesFolder }: Pick<VolumeHost, 'volumesFolder'>, name: string): string {
  return join(volumesFolder, name, '_data')
}

/**
 * Renames a volume's data into an ordinary volume `NAME.epoch-N`, and leaves it empty. The volume itself stays, since
 * stopped containers may refer to it.
 * @param mark data without the mark of this record is another's, and is kept for good
 */
export async function setAside(host: VolumeHost, volume: Volume, mark: OwnerMark | undefined): Promise<void> {
  const name = volumeName(volume)
  const data = dataFolderOf(host, name)
  if (!(await host.files.isEmpty(data))) {
    refuseDedicatedMount(host, name)
    const suffix = `epoch-${mark?.epoch ?? 0}`
    await host.engine.keptVolumes.setAside({ name, suffix, data, isForGood: mark?.id !== volume.id })
  }
  host.files.makeFolderSync(data, 0o755)
  await host.files.syncFolder(join(host.volumesFolder, name))
  await host.engine.keptVolumes.rewrite(name)
}

/**
 * Asks the leader about a complete copy that no record names, and makes it the volume `NAME.copy` unless newer data is
 * safe. @returns false if the tree must stay for now
 */
export async function releaseCopy(
  host: VolumeHost,
  { volumeId, metadata, data }: Readonly<{ volumeId: string; metadata: TreeMetadata; data: string }>,
  signal: AbortSignal,
): Promise<boolean> {
  const { copyOf, source } = metadata
  // The tree of a restore, which its repository has too.
  if (copyOf === undefined) return true
  const { fate } = await host.leader
    .call(VOLUME_NODE_RPC.judgeCopy, { volumeId, epoch: source?.epoch ?? 0 }, { signal, timeoutMs: LEADER_TIMEOUT_MS })
    .catch(() => ({ fate: 'undecided' }))
  if (fate === 'undecided') return false
  if (fate !== 'superseded' || copyOf.nodeId !== host.nodeId)
    await host.engine.keptVolumes.setAside({ name: copyOf.name, suffix: 'copy', data, isForGood: fate === 'last' })
  return true
}

/** Those of the volumes that the cluster needs; all, if the leader does not say. */
export async function findNeeded({ leader, logger }: VolumeHost, names: readonly string[]): Promise<readonly string[]> {
  try {
    return (await leader.call(VOLUME_NODE_RPC.findNeeded, { names }, { timeoutMs: LEADER_TIMEOUT_MS })).names
  } catch (err) {
    logger.warn('named volumes are kept, since the leader does not say which ones services need', { err })
    return names
  }
}

/** Where a disk is mounted at this one volume. */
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

/** Deletes the data that was set aside and whose time is over, unless a container or the cluster needs it. */
export async function removeExpired({ engine, clock }: VolumeHost): Promise<void> {
  const expired = engine.volumeIndex.all().filter(record => (expiryOf(record) ?? Infinity) <= clock.nowMs())
  const kept = await engine.keptVolumes.among(expired)
  for (const { name } of expired) if (!kept.has(name)) await removeUnused({ engine }, name)
}

/** The containers of ended tasks do not count as users: they stay only for their logs. */
export async function removeUnused({ engine }: Pick<VolumeHost, 'engine'>, name: string): Promise<void> {
  const filters = { volume: [name], status: ['exited'], label: ['com.docker.swarm.task.id'] }
  const ended = (await engine.containers.list({ all: true, filters })).map(({ Id = '' }) => Id)
  await engine.keptVolumes.removeDespite(name, ended).catch((error: unknown) => {
    if (!hasCode(error, 'volume-in-use')) throw error
  })
}
