import { mkdirSync, renameSync } from 'node:fs'
import { opendir } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { syncDirectory } from '../disk/durable-file.ts'
import type { OwnerMark } from './owner-marks.ts'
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
  const { engine, clock, logger } = host
  const data = dataFolderOf(host, name)
  if (await isEmpty(data)) return void mkdirSync(data, { recursive: true, mode: 0o755 })
  refuseOwnDisk(host, name)
  const base = `${name}.epoch-${mark?.epoch ?? 0}`
  let aside = base
  for (let count = 2; engine.volumeIndex.find(aside) !== undefined; count++) aside = `${base}-${count}`
  const expires = mark === undefined ? 'never' : new Date(clock.nowMs() + KEPT_MS).toISOString()
  await engine.volumes.create({ Name: aside, Labels: { [EXPIRES_LABEL]: expires } })
  renameSync(data, dataFolderOf(host, aside))
  mkdirSync(data, { mode: 0o755 })
  await Promise.all([aside, name].map(each => syncDirectory(join(host.volumesFolder, each))))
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
