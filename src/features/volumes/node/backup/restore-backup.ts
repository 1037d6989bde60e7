import { readdir, statfs } from 'node:fs/promises'
import type { Backup } from '../../../../api/generated/backups.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { SPARSE_LIST } from './restic-command.ts'
import type { Restic } from './restic.ts'
import { punchHoles, type HoleKernel } from './sparse-files.ts'

/**
 * Replaces the content of folders with volumes of a backup. Takes no lock, so read access to the repository suffices.
 * @param volumes folders by the volume's name in the backup
 */
export async function restoreBackup(
  restic: Restic,
  kernel: HoleKernel,
  backup: Backup,
  volumes: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<void> {
  for (const folder of volumes.values()) await emptyFolder(folder)
  const writesHoles = backup.hasHoles && (await restic.run(['restore', '--help'], signal)).stdout.includes('--sparse')
  // The size is known only for the whole backup.
  if (!writesHoles && volumes.size === backup.volumes.length) await checkRoom(backup, [...volumes.values()][0] ?? '')
  const args = [
    ...['restore', '-q', '--no-lock', backup.id, '--target', '.', ...(writesHoles ? ['--sparse'] : [])],
    ...[...volumes.keys()].flatMap(name => ['--include', `/${name}`]),
  ]
  await restic.run(args, signal, { volumes, isWritable: true })
  if (!backup.hasHoles || writesHoles) return
  const { stdout } = await restic.run(['dump', '-q', '--no-lock', backup.id, `/${SPARSE_LIST}`], signal)
  await punchHoles(kernel, volumes, stdout, signal)
}

/** An interrupted restore has left files. */
async function emptyFolder(folder: string): Promise<void> {
  const prefix = Buffer.from(`${folder}/`)
  for (const name of await readdir(folder, 'buffer')) await removeTree(Buffer.concat([prefix, name]))
}

/** A restore that fills the disk would also stop the services that run on it. */
async function checkRoom({ bytes, hasHoles }: Backup, folder: string): Promise<void> {
  const { bavail, bsize } = await statfs(folder)
  if (bytes <= bavail * bsize) return
  const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`
  throw new ShoalError(
    'resource-exhausted',
    'backup-no-room',
    `the backup needs ${mib(bytes)} beside the present data, and the node has ${mib(bavail * bsize)} free; make room` +
      (hasHoles ? ', or install restic 0.15 or newer, which needs none for the holes of sparse files' : ''),
  )
}
