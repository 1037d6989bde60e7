import { join } from 'node:path'
import type { Backup, BackupSearch } from '../../../../api/generated/backups.ts'
import { parseBackupSettings } from '../../../../api/swarm/volume/backup-settings.ts'
import type { VolumeHost } from '../volume-host.ts'
import { findBackups } from './backup-tags.ts'
import { Restic, RESTIC_LIMITS } from './restic.ts'
import { restoreBackup } from './restore-backup.ts'
import { saveBackup, type BackupOrder, type SavedBackup } from './save-backup.ts'

/** A place that keeps the backups of volumes. */
export interface Repository {
  readonly address: string
  save(order: BackupOrder, signal: AbortSignal): Promise<SavedBackup>
  /** Oldest first. An empty field matches all. */
  find(search: Pick<BackupSearch, 'volume' | 'backupId'>, signal: AbortSignal): Promise<readonly Backup[]>
  /** @param folders by the volume's name in the backup */
  restore(backup: Backup, folders: ReadonlyMap<string, string>, signal: AbortSignal): Promise<void>
}

/** @throws ShoalError `bad-backup-settings` */
export type OpenRepository = (settings: string) => Repository

export function resticRepositories({ kernel, clock, runFolder, volumesFolder }: VolumeHost): OpenRepository {
  const folders = { stage: join(runFolder, 'backup'), cache: join(volumesFolder, '../backup-cache') }
  const host = { processes: kernel.processes, clock, folders, program: 'restic', limits: RESTIC_LIMITS }
  return settings => {
    const restic = new Restic(host, parseBackupSettings(settings))
    return {
      address: restic.settings.repository,
      save: (order, signal) => saveBackup(restic, order, signal),
      find: (search, signal) => findBackups(restic, search, signal),
      restore: (backup, volumes, signal) => restoreBackup(restic, kernel, backup, volumes, signal),
    }
  }
}
