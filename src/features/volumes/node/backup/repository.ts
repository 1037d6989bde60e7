import { readdir, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { readSentRecord } from '../../../../../agent/engine/volume/sent-record.ts'
import type { Backup, BackupSearch } from '../../../../api/generated/backups.ts'
import { parseBackupSettings } from '../../../../api/swarm/volume/backup-settings.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { dataFolderOf } from '../set-aside.ts'
import type { VolumeHost } from '../volume-host.ts'
import { findBackups, type FoundBackups } from './backup-tags.ts'
import { Restic, RESTIC_TIMEOUTS, restoreSnapshot, SPARSE_LIST_FILE_NAME } from '../../../../daemon/restic/restic.ts'
import { saveBackup, type SaveBackupRequest, type SavedBackup } from './save-backup.ts'
import { SENT_RECORDS_FOLDER, SentRecordsFolder, type SentRecords } from './sent-records.ts'
import { punchHoles, type SparseFileKernel } from './sparse-files.ts'

/** The share of the disk that the test of a backup must leave to the real services. */
const TEST_SPARE_SHARE = 0.1

/** A repository of volume backups. */
interface Repository {
  readonly address: string
  save(request: SaveBackupRequest, signal: AbortSignal): Promise<SavedBackup>
  /** Lists the matching backups. An empty filter matches all. */
  find(search: Pick<BackupSearch, 'volume' | 'backupId'>, signal: AbortSignal): Promise<FoundBackups>
  /** Restores a backup. @param folders target folders, by the volume's name in the backup */
  restore(
    backup: Backup,
    folders: ReadonlyMap<string, string>,
    signal: AbortSignal,
    isTest?: boolean,
  ): Promise<SentRecords>
}

/** Opens a repository from the text of its settings file. @throws ShoalError `bad-backup-settings` */
export type OpenRepository = (settings: string) => Repository

export function createResticRepositoryOpener(node: VolumeHost): OpenRepository {
  const { kernel, clock, runFolder, volumesFolder, proxies } = node
  const readSent: SaveBackupRequest['readSent'] = name => readSentRecord(node.files, dataFolderOf(node, name))
  const folders = { stage: join(runFolder, 'backup'), cache: join(volumesFolder, '../backup-cache') }
  const host = { processes: kernel.processes, clock, folders, program: 'restic', limits: RESTIC_TIMEOUTS, proxies }
  return settings => {
    const restic = new Restic(host, parseBackupSettings(settings))
    return {
      address: restic.settings.repository,
      save: (request, signal) => saveBackup(restic, { ...request, readSent }, signal),
      find: (search, signal) => findBackups(restic, search, signal),
      restore: async (backup, volumes, signal, isTest) => {
        if (isTest === true) await checkFreeSpace(backup, volumesFolder, TEST_SPARE_SHARE)
        return restoreBackup(restic, kernel, backup, volumes, signal)
      },
    }
  }
}

/**
 * Replaces the content of folders with volumes of a backup. Read access to the repository suffices.
 * @param volumes folders by the volume's name in the backup
 */
export async function restoreBackup(
  restic: Restic,
  kernel: SparseFileKernel,
  backup: Backup,
  volumes: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<SentRecords> {
  for (const folder of volumes.values()) await emptyFolder(folder)
  const { stdout: help } = await restic.run(['restore', '--help'], signal)
  const writesHoles = backup.hasHoles && help.includes('--sparse')
  // Check free space only when restoring all volumes, since only the backup's total size is known.
  if (!writesHoles && volumes.size === backup.volumes.length)
    await checkFreeSpace(backup, [...volumes.values()][0] ?? '')
  await using sent = await SentRecordsFolder.create(dirname(restic.host.folders.stage))
  const targets = new Map([...volumes, [SENT_RECORDS_FOLDER, sent.path]])
  const args = [
    backup.id,
    ...(writesHoles ? ['--sparse'] : []),
    // SELinux labels belong to the host, whose kernel refuses to remove them.
    ...(help.includes('--exclude-xattr') ? ['--exclude-xattr', 'security.selinux'] : []),
    ...[...targets.keys()].flatMap(name => ['--include', `/${name}`]),
  ]
  await restoreSnapshot(restic, args, targets, signal)
  if (backup.hasHoles && !writesHoles) {
    const { stdout } = await restic.run(['dump', '-q', '--no-lock', backup.id, `/${SPARSE_LIST_FILE_NAME}`], signal)
    await punchHoles(kernel, volumes, stdout, signal)
  }
  return await sent.read(volumes.keys())
}

/** Deletes the folder's contents, which an interrupted restore may have left behind. */
async function emptyFolder(folder: string): Promise<void> {
  const prefix = Buffer.from(`${folder}/`)
  for (const name of await readdir(folder, 'buffer')) await removeTree(Buffer.concat([prefix, name]))
}

/** Throws if the backup does not fit on the disk. Filling the disk would also break the services that use it. */
async function checkFreeSpace({ bytes, hasHoles }: Backup, folder: string, spareShare = 0): Promise<void> {
  const { bavail, bfree, blocks, bsize } = await statfs(folder)
  const neededBytes = bytes + spareShare * (blocks - bfree + bavail) * bsize
  if (neededBytes <= bavail * bsize) return
  const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`
  throw new ShoalError(
    'resource-exhausted',
    'backup-no-room',
    `the backup needs ${mib(neededBytes)} beside the present data, ` +
      `and the node has ${mib(bavail * bsize)} free; make room` +
      (hasHoles ? ', or install restic 0.15 or newer, which needs none for the holes of sparse files' : ''),
  )
}
