import type { OpenRepository } from '../../../../src/features/volumes/node/backup/repository.ts'
import type { Backup } from '../../../../src/api/generated/backups.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { Daemon } from '../host.ts'
import { ALERTS } from '../status/feature.ts'
import { Content } from '../volumes/content.ts'
import type { DataModel } from '../volumes/data-model.ts'
import { dataFolder, type MemoryDisk } from '../volumes/memory-disk.ts'
import type { World } from '../world.ts'

const CALL_MS_MAX = 4_000

/** Stands for restic, with one repository that all hosts reach. A restore permits exactly the data of its backup. */
export class SimRepository {
  /** A person has declared that a node with a volume is off. */
  isForced = false
  /** How often the cluster's state has been restored. */
  restores = 0
  readonly #world: World
  readonly #model: DataModel
  /** With its contents by the name of their volume. */
  readonly #backups = new Map<Backup, ReadonlyMap<string, Content | undefined>>()
  /** By backup: the value of `restores` when it was made. */
  readonly #makers = new Map<Backup, number>()
  #outages = 0

  constructor(world: World, model: DataModel) {
    this.#world = world
    this.#model = model
  }

  async failFor(forMs: number): Promise<void> {
    this.#outages++
    await this.#world.clock.sleep(forMs)
    this.#outages--
  }

  /** @param write lets the running containers write */
  openFor({ clock }: Daemon, disk: MemoryDisk, write: () => void): OpenRepository {
    const reach = async (signal: AbortSignal): Promise<void> => {
      await clock.sleep(this.#world.dice.wide(100, CALL_MS_MAX), signal)
      if (this.#outages > 0) throw new ShoalError('unavailable', 'backup-job-failed', 'the repository does not answer')
    }
    return () => ({
      address: '/backups',
      save: async ({ labels, keep, onProgress }, signal) => {
        await reach(signal)
        const volumes = labels.volumeIds.flatMap(id => this.#world.view.get('volume', id) ?? []).map(volumeName)
        const contents = new Map(volumes.map(name => [name, disk.contentIn(dataFolder(name))?.copy()]))
        const backup = {
          ...labels,
          volumes,
          id: String(this.#makers.size).padStart(8, '0') + this.#world.dice.between(1, 1e9),
          atMs: clock.nowMs(),
          bytes: 1,
          hasHoles: false,
        }
        write()
        onProgress(1, 1)
        await reach(signal)
        if (keep === 'last=1') this.#prune(labels.series)
        this.#backups.set(backup, contents)
        this.#makers.set(backup, this.restores)
        this.#world.count('volume: a backup is saved')
        return { ...backup, addedBytes: 1, warning: '' }
      },
      find: async ({ volume, backupId }, signal) => {
        await reach(signal)
        const backups = [...this.#backups.keys()].filter(
          ({ id, volumes }) => id.startsWith(backupId) && (volume === '' || volumes.includes(volume)),
        )
        return { backups, warnings: [] }
      },
      restore: async (backup, folders, signal, isTest) => {
        await reach(signal)
        for (const [name, folder] of folders) {
          // The copy of a test has a history of its own.
          if (isTest) this.#restore(disk, '', folder, new Content({ title: `a test of ${name}`, branch: 0, newest: 0 }))
          else this.#restore(disk, name, folder, this.#backups.get(backup)?.get(name)?.copy())
        }
      },
    })
  }

  /** What a snapshot has of a volume. */
  contentOf(id: string, name: string): Content | undefined {
    return [...this.#backups].find(([backup]) => backup.id === id)?.[1].get(name)
  }

  #prune(series: string): void {
    for (const backup of [...this.#backups.keys()].filter(each => each.series === series)) {
      this.#backups.delete(backup)
      if (this.#makers.get(backup) !== this.restores)
        this.#world.violate(
          'BackupsRestore',
          `a restored cluster prunes the original's backup of ${backup.volumes.join()}`,
        )
    }
  }

  #restore(disk: MemoryDisk, name: string, folder: string, chosen: Content | undefined): void {
    this.#world.count('volume: a backup is restored')
    this.#world.observerOf(ALERTS).noteCause()
    const lineages = new Set([...this.#model.lineagesOf(name), ...(chosen ? [chosen.lineage] : [])])
    this.#model.permits.add({ allows: 'other', lineages, chosen, isForced: this.isForced, doneAtMs: Infinity })
    if (chosen === undefined) return
    chosen.isBackedUp = true
    disk.put(folder, chosen)
  }
}
