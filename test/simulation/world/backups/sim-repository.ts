import type { OpenRepository } from '../../../../src/features/volumes/node/backup/repository.ts'
import { parseBackupSettings } from '../../../../src/api/swarm/volume/backup-settings.ts'
import { volumeName } from '../../../../src/api/swarm/volume/volume-labels.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { Daemon } from '../host.ts'
import { ALERTS } from '../status/feature.ts'
import { Content } from '../volumes/content.ts'
import type { DataModel } from '../volumes/data-model.ts'
import { dataFolder, type MemoryDisk } from '../volumes/memory-disk.ts'
import type { World } from '../world.ts'
import { Archive, expiredBy, type Snapshot } from './archive.ts'

export const BACKUPS_RESTORE = 'BackupsRestore'
export const MAIN_ADDRESS = '/backups'
const CALL_MS_MAX = 4_000
const INSTALL_MS_MAX = 2_000

/** Stands for restic, with repositories that all hosts reach. A restore permits exactly the data of its backup. */
export class SimRepository {
  readonly archive = new Archive()
  /** The names of the volumes that fail to save, as with a hook that fails. */
  readonly unsavable = new Set<string>()
  /** A person has declared that a node with a volume is off. */
  isForced = false
  /** Calls neither end nor fail. */
  isStalled = false
  /** How often the cluster's state has been restored. */
  restores = 0
  /** When an outage last made a call fail. */
  refusedAtMs = -Infinity
  readonly #world: World
  readonly #model: DataModel
  readonly #outages = new Set<{ readonly address: string }>()

  constructor(world: World, model: DataModel) {
    this.#world = world
    this.#model = model
  }

  async failFor(forMs: number, address = MAIN_ADDRESS): Promise<void> {
    const outage = { address }
    this.#outages.add(outage)
    await this.#world.clock.sleep(forMs)
    this.#outages.delete(outage)
  }

  /** Takes the time of one call. @throws ShoalError during an outage */
  async reach(address: string, clock: Clock, signal: AbortSignal): Promise<void> {
    do await clock.sleep(this.#world.dice.wide(100, CALL_MS_MAX), signal)
    while (this.isStalled)
    if (![...this.#outages].some(outage => outage.address === address)) return
    this.refusedAtMs = this.#world.nowMs
    throw failure('the repository does not answer')
  }

  /** @param write lets the running containers write */
  openFor({ clock }: Daemon, disk: MemoryDisk, write: () => void): OpenRepository {
    return settings => {
      const { archive } = this
      const address = parseBackupSettings(settings).repository
      const reach = (signal: AbortSignal): Promise<void> => this.reach(address, clock, signal)
      const listed = (): readonly Snapshot[] => archive.snapshots.filter(each => each.address === address)
      return {
        address,
        save: async ({ labels, keep, kept = [], onProgress }, signal) => {
          await reach(signal)
          const volumes = labels.volumeIds.flatMap(id => this.#world.view.get('volume', id) ?? []).map(volumeName)
          if (volumes.some(name => this.unsavable.has(name))) throw failure('its hook has failed')
          // A real snapshot first waits for the node to install the volume, which is empty during a cutover.
          const isInstalling = (name: string): boolean =>
            disk.contentIn(dataFolder(name)) === undefined &&
            this.#world.view.volumesNamed(name).some(({ epochAtMs = 0 }) => clock.nowMs() - epochAtMs < INSTALL_MS_MAX)
          if (volumes.some(isInstalling)) await clock.sleep(INSTALL_MS_MAX, signal)
          const contents = new Map(volumes.map(name => [name, disk.contentIn(dataFolder(name))?.copy()]))
          const taken = { atMs: clock.nowMs(), bytes: Number([...contents.values()].some(Boolean)), hasHoles: false }
          const suffix = this.#world.dice.between(1, 1e9)
          write()
          onProgress(1, 1)
          await reach(signal)
          const id = archive.nextId + suffix
          archive.allSnapshots.push({ ...labels, ...taken, id, volumes, address, contents, restores: this.restores })
          this.#world.log(`  snapshot ${id.slice(0, 8)}: ${[...contents.values()].map(each => each?.title).join(', ')}`)
          this.#world.count('volume: a backup is saved')
          const series = listed().filter(each => each.series === labels.series)
          this.forget(expiredBy(keep, series).filter(each => !kept.includes(each.id)))
          return { id, atMs: taken.atMs, bytes: taken.bytes, addedBytes: 1, warning: '' }
        },
        find: async ({ volume, backupId }, signal) => {
          await reach(signal)
          const backups = listed()
            .filter(({ id, volumes }) => id.startsWith(backupId) && (volume === '' || volumes.includes(volume)))
            .map(each => ({ ...each, series: each.series.replace(/\/.*/, '') }))
          return { backups, warnings: [] }
        },
        restore: async ({ id }, folders, signal, isTest) => {
          await reach(signal)
          if (archive.deleted.has(id)) throw failure(`there is no snapshot ${id}`)
          for (const [name, folder] of folders) {
            // The copy of a test has a history of its own.
            const ofTest = new Content({ title: `a test of ${name}`, branch: 0, newest: 0 })
            if (isTest) this.#restore(disk, '', folder, ofTest)
            else this.#restore(disk, name, folder, this.contentOf(id, name)?.copy())
          }
          return new Map()
        },
      }
    }
  }

  /** What a snapshot has of a volume. */
  contentOf(id: string, name: string): Content | undefined {
    return this.archive.snapshot(id)?.contents.get(name)
  }

  forget(snapshots: readonly Snapshot[]): void {
    const world = this.#world
    for (const { id, address, volumes, restores, clusterId } of snapshots) {
      this.archive.deleted.add(id)
      world.log(`  snapshot ${id.slice(0, 8)} is deleted`)
      world.count(`retention: a snapshot is deleted from ${address}`)
      if (restores !== this.restores || clusterId !== world.sim.clusterId)
        world.violate(BACKUPS_RESTORE, `a restored cluster prunes the original's backup of ${volumes.join()}`)
    }
    this.checkListed()
  }

  /** Each backup that `shoal backup ls` lists must have its snapshots. */
  checkListed(): void {
    const { backups, deleted } = this.archive
    for (const { entry } of backups)
      for (const id of entry.snapshots.filter(each => deleted.has(each)))
        this.#world.violate(BACKUPS_RESTORE, `backup ${entry.id} is listed without its snapshot ${id.slice(0, 8)}`)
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

function failure(message: string): ShoalError {
  return new ShoalError('unavailable', 'backup-job-failed', message)
}
