/** What the repositories hold, and what each snapshot has of its volumes. */
import type { Backup } from '../../../../src/api/generated/backups.ts'
import type { BackupEntry, BackupManifest } from '../../../../src/api/generated/cluster-backups.ts'
import type { Content } from '../volumes/content.ts'

export interface Snapshot extends Backup {
  /** The address of its repository. */
  readonly address: string
  /** By the name of the volume; undefined for an empty one. */
  readonly contents: ReadonlyMap<string, Content | undefined>
  /** How often the cluster's state had been restored when it was made. */
  readonly restores: number
}

export interface ClusterBackup {
  readonly entry: BackupEntry
  readonly manifest: BackupManifest
}

/** It remembers what was deleted, so that the checks can still tell which data a plan has named. */
export class Archive {
  /** Oldest first. */
  readonly allSnapshots: Snapshot[] = []
  readonly allBackups: ClusterBackup[] = []
  readonly deleted = new Set<string>()

  get snapshots(): readonly Snapshot[] {
    return this.allSnapshots.filter(({ id }) => !this.deleted.has(id))
  }
  get backups(): readonly ClusterBackup[] {
    return this.allBackups.filter(({ entry }) => !this.deleted.has(entry.id))
  }
  /** As long as the short ids that users type. */
  get nextId(): string {
    return String(this.allSnapshots.length + this.allBackups.length).padStart(8, '0')
  }

  /** Takes over what a lost cluster has left. */
  add({ allSnapshots, allBackups, deleted }: Archive): this {
    this.allSnapshots.push(...allSnapshots)
    this.allBackups.push(...allBackups)
    for (const id of deleted) this.deleted.add(id)
    return this
  }

  snapshot(id: string): Snapshot | undefined {
    return this.allSnapshots.find(each => each.id === id)
  }

  /** The snapshot that a backup of the cluster has of a volume. */
  snapshotIn(backupId: string, name: string): Snapshot | undefined {
    const { entry, manifest } = this.allBackups.find(each => each.entry.id === backupId) ?? {}
    const isOfVolume = ({ id, snapshot }: BackupManifest['volumes'][number]): boolean => {
      const { volumeIds = [], volumes = [] } = this.snapshot(snapshot) ?? {}
      return volumes[volumeIds.indexOf(id)] === name && entry?.snapshots.includes(snapshot) === true
    }
    return this.snapshot(manifest?.volumes.find(isOfVolume)?.snapshot ?? '')
  }
}

/**
 * What restic's rules do not keep. Stories are shorter than every rule but `last`, so any other keeps all.
 * @param all oldest first
 */
export function expiredBy<T>(keep: string, all: readonly T[]): readonly T[] {
  const last = /^last=(\d+)$/.exec(keep)?.[1]
  return last === undefined ? [] : all.slice(0, -Number(last))
}
