import { mkdirSync, renameSync } from 'node:fs'
import { opendir } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { syncDirectory } from '../disk/durable-file.ts'
import type { OwnerMark } from './owner-marks.ts'
import type { TreeNote } from './tree-store.ts'
import type { VolumeHost } from './volume-host.ts'

/** Label of a volume with data that was replaced: the time of its removal, or `never`. */
export const EXPIRES_LABEL = 'shoal.set-aside.expires'
const KEPT_MS = 7 * 24 * 3_600_000

export function dataFolderOf({ volumesFolder }: Pick<VolumeHost, 'volumesFolder'>, name: string): string {
  return join(volumesFolder, name, '_data')
}

/**
 * Renames a volume's data into an ordinary volume `NAME.epoch-N`, and leaves it empty. The volume itself stays, since
 * stopped containers may refer to it.
 * @param mark undefined: the data belongs to no sticky volume, and is never deleted
 */
export async function setAside(host: VolumeHost, name: string, mark: OwnerMark | undefined): Promise<void> {
  const data = dataFolderOf(host, name)
  if (!(await isEmpty(data))) {
    refuseOwnDisk(host, name)
    await keepAsVolume(host, { name, suffix: `epoch-${mark?.epoch ?? 0}`, data, isForGood: mark === undefined })
  }
  mkdirSync(data, { recursive: true, mode: 0o755 })
  await syncDirectory(join(host.volumesFolder, name))
}

/** Keeps a copy from an earlier membership as `NAME.copy`: after the loss of a cluster it may be the last one. */
export async function rescueCopy(host: VolumeHost, { copyOf }: TreeNote, data: string): Promise<void> {
  if (copyOf !== undefined && copyOf.nodeId !== host.nodeId)
    await keepAsVolume(host, { name: copyOf.name, suffix: 'copy', data, isForGood: false })
}

async function keepAsVolume(
  host: VolumeHost,
  { name, suffix, data, isForGood }: Readonly<{ name: string; suffix: string; data: string; isForGood: boolean }>,
): Promise<void> {
  const { engine, clock, logger } = host
  let aside = `${name}.${suffix}`
  for (let count = 2; engine.volumeIndex.find(aside) !== undefined; count++) aside = `${name}.${suffix}-${count}`
  const expires = isForGood ? 'never' : new Date(clock.nowMs() + KEPT_MS).toISOString()
  await engine.volumes.create({ Name: aside, Labels: { [EXPIRES_LABEL]: expires } })
  renameSync(data, dataFolderOf(host, aside))
  await syncDirectory(join(host.volumesFolder, aside))
  engine.eventLog.publish('volume', 'set-aside', name, { driver: 'local', as: aside, expires })
  logger.info('the old data of a volume is set aside', { volume: name, as: aside, expires })
}

/**
 * @throws ShoalError `volume-transfer-failed` if a disk is mounted at the volume, so that its data cannot be renamed
 */
export function refuseOwnDisk({ kernel, volumesFolder }: VolumeHost, name: string): void {
  const [mount] = kernel.mounts.under(join(volumesFolder, name))
  if (mount !== undefined)
    throw new ShoalError(
      'failed-precondition',
      'volume-transfer-failed',
      `a disk is mounted at ${mount}: unmount it first`,
    )
}

/** Removes the volumes with replaced data whose time is over, unless a container refers to them. */
export async function removeExpired({ engine, clock }: VolumeHost): Promise<void> {
  for (const { name, labels } of engine.volumeIndex.all())
    if (Date.parse(labels?.[EXPIRES_LABEL] ?? '') <= clock.nowMs()) await removeUnused({ engine }, name)
}

export async function removeUnused({ engine }: Pick<VolumeHost, 'engine'>, name: string): Promise<void> {
  await engine.volumes.remove(name, true).catch((error: unknown) => {
    if (!hasCode(error, 'volume-in-use')) throw error
  })
}

/** True also if the folder is missing. */
export async function isEmpty(folder: string): Promise<boolean> {
  const entries = await opendir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
  })
  if (entries === undefined) return true
  try {
    return (await entries.read()) === null
  } finally {
    await entries.close()
  }
}
