import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Volume, VolumeCreateOptions } from '../../../src/api/engine/engine-json.ts'
import { isDiskFull, messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import { diskMissingError } from '../disks/disks.ts'
import type { Volumes } from '../engine.ts'
import type { EventLog } from '../event-log.ts'
import { booleanFilter, checkFilters, matchesPruneLabels } from '../filters.ts'
import { KeyedMutex } from '../../../src/base/async/keyed-mutex.ts'
import type { FileTrees } from '../files/file-trees.ts'
import { copyUp, fillAtOnce, fillSubpath, wantsCopyUp } from './copy-up.ts'
import { KeptVolumes } from './kept-volumes.ts'
import { LocalDriver, type LocalDriverOptions } from './local-driver.ts'
import { isBindVolume, isMountedVolume } from './local-options.ts'
import type { DriverVolume, VolumeDriver } from './volume-driver.ts'
import { HOST_FILES, isEmpty } from './volume-files.ts'
import { volumeFilter } from './volume-filters.ts'
import { checkVolumeName } from './volume-name.ts'
import { VolumeRecords, type VolumeIndex, type VolumeRecord, type VolumeRecordsOptions } from './volume-records.ts'
import { requireAnswer } from './require-answer.ts'
import { hasFolderOwner } from './sent-record.ts'
import { VolumePlugins, type ManagedPlugins, type PluginFolders } from './volume-plugins.ts'
import type { Filters } from '../../../src/api/engine/filters.ts'

export interface LocalVolumesOptions extends LocalDriverOptions, Pick<VolumeRecordsOptions, 'disks' | 'onOpened'> {
  readonly logger: Logger
  readonly trees: FileTrees
  readonly events: EventLog
  readonly random: Random
  /** Containers that reference this volume, running or not. */
  readonly usersOf: (name: string) => readonly string[]
  readonly managedPlugins?: ManagedPlugins
  /** Folders of volume plugins. Default: Docker's. */
  readonly pluginFolders?: PluginFolders | undefined
  /** Time that a container's start waits for a missing plugin. */
  readonly pluginWaitMs?: number | undefined
}

/** Mount point of a volume in a container, for the mount event. */
export interface MountPlace {
  readonly destination: string
  readonly writable: boolean
}

export interface VolumePruneReport {
  readonly VolumesDeleted: readonly string[]
  readonly SpaceReclaimed: number
  /** Shoal extension: volumes without a container that hold data of services. */
  readonly VolumesKept?: readonly string[]
}

/** Label by which clients mark volumes that they created without a name. */
const ANONYMOUS_LABEL = 'com.docker.volume.anonymous'

/** The volumes API of the engine: volumes of the driver `local` and of plugins. */
export class LocalVolumes implements Volumes {
  readonly kept: KeptVolumes
  readonly #options: LocalVolumesOptions
  readonly #records: VolumeRecords
  readonly #local: LocalDriver
  readonly #plugins: VolumePlugins
  readonly #locks = new KeyedMutex()
  /** Mounted volumes: volume -> user -> path on the host. */
  readonly #active = new Map<string, Map<string, string>>()
  /** Volumes of containers that are still being created: volume -> containers. */
  readonly #claims = new Map<string, Set<string>>()

  constructor(options: LocalVolumesOptions) {
    this.#options = options
    this.#records = new VolumeRecords(options)
    this.#local = new LocalDriver(options)
    const create = (Name: string, Labels: VolumeRecord['labels']) => this.create({ Name, Labels: { ...Labels } })
    const remove = (name: string, despite: readonly string[]) => this.remove(name, true, despite)
    this.kept = new KeptVolumes({ ...options, files: HOST_FILES, index: this.#records, create, remove })
    this.#plugins = new VolumePlugins({
      clock: options.clock,
      managed: options.managedPlugins,
      folders: options.pluginFolders,
      waitMs: options.pluginWaitMs,
    })
  }

  /** The volumes as stored, without asking plugins. */
  get index(): VolumeIndex {
    return this.#records
  }

  /** Loads all volumes. */
  async open(): Promise<void> {
    await this.#records.refresh()
  }

  /** Whether the volume belongs to a plugin, which may start after the daemon. */
  isOfPlugin(name: string): boolean {
    return this.#records.find(name)?.driver !== undefined
  }

  /** Whether any volume has this plugin as its driver. */
  hasDriver(driver: string): boolean {
    return this.#records.all().some(record => record.driver === driver)
  }

  /** Stops waiting for plugins, because the daemon ends. */
  stopWaiting(): void {
    this.#plugins.stopWaiting()
  }

  /** Names of all available drivers. */
  driverNames(): readonly string[] {
    return ['local', ...this.#plugins.names()]
  }

  /** As driverNames(), but also contacts new plugins. */
  async findDriverNames(): Promise<readonly string[]> {
    await this.#plugins.greetNew()
    return this.driverNames()
  }

  /** Removes anonymous volumes whose container no longer exists, after an interrupted create or removal. */
  async retain(containerIds: ReadonlySet<string>): Promise<void> {
    const owners = new Set(this.#records.all().flatMap(record => record.owner ?? []))
    for (const owner of owners) if (!containerIds.has(owner)) await this.removeOwned(owner)
  }

  /** Keeps a container's anonymous volumes when it is removed. */
  async disown(containerId: string): Promise<void> {
    for (const record of this.#records.ownedBy(containerId)) await this.#records.save({ ...record, owner: undefined })
  }

  /** Removes the anonymous volumes of a removed container, except those that other containers use. */
  async removeOwned(containerId: string): Promise<void> {
    for (const record of this.#records.ownedBy(containerId)) {
      if (this.#usersOf(record.name).some(user => user !== containerId))
        await this.#records.save({ ...record, owner: undefined })
      else await this.#locks.run(record.name, () => this.#removeNow(record, true))
    }
  }

  /**
   * Creates a volume, or returns the existing one of that name.
   * @param container the container that needs it: owns an anonymous volume, and protects any volume until
   * letGo(container)
   */
  async create(options: VolumeCreateOptions, container?: string): Promise<Volume> {
    const anonymous = options.Name === undefined || options.Name === ''
    const name = anonymous ? createHexId(this.#options.random) : (options.Name ?? '')
    return this.#locks.run(name, async () => {
      await this.#requireDisks(name)
      const known = this.#records.find(name)
      const wanted = options.Driver ?? ''
      const driverName = wanted === '' ? (known?.driver ?? 'local') : wanted
      const driver = await this.#plugins.whenThere(driverName, () => this.#driver(driverName, `create ${name}: `))
      const record =
        known ??
        (await this.#createNow(
          driver,
          { name, anonymous, ...(anonymous && container !== undefined ? { owner: container } : {}) },
          options,
        ))
      if ((record.driver ?? 'local') !== driver.name)
        throw new ShoalError(
          'conflict',
          'volume-name-taken',
          `create ${name}: driver '${record.driver ?? 'local'}' already has volume '${name}': volume name must ` +
            'be unique',
        )
      if (container !== undefined) this.#claims.set(name, (this.#claims.get(name) ?? new Set()).add(container))
      return this.#json(record, await this.#described(record))
    })
  }

  async #createNow(
    driver: VolumeDriver,
    base: Pick<VolumeRecord, 'name' | 'anonymous' | 'owner'>,
    { DriverOpts: options = null, Labels = null }: VolumeCreateOptions,
  ): Promise<VolumeRecord> {
    checkVolumeName(base.name)
    const record: VolumeRecord = {
      ...base,
      createdAt: new Date(this.#options.clock.nowMs()).toISOString().replace(/\.\d+Z$/, 'Z'),
      options,
      labels: base.anonymous ? { ...Labels, [ANONYMOUS_LABEL]: '' } : Labels,
      ...(driver.name === 'local' ? {} : { driver: driver.name }),
    }
    // A plugin may know the volume from another host.
    await this.#plugins.whenThere(driver.name, async () => {
      if (driver.name === 'local' || (await driver.find(base.name)) === undefined)
        await driver.create(base.name, options ?? {})
    })
    await this.#records.save(record)
    this.#options.events.publish('volume', 'create', base.name, { driver: driver.name })
    return record
  }

  /** Releases the volumes of a new container, after it was added to the table or its create failed. */
  letGo(container: string): void {
    for (const [name, containers] of this.#claims) {
      containers.delete(container)
      if (containers.size === 0) this.#claims.delete(name)
    }
  }

  async inspect(name: string): Promise<Volume> {
    const record = this.#records.find(name)
    if (record !== undefined) return this.#json(record, await this.#described(record))
    const found = await this.#plugins.find(name)
    if (found === undefined) throw noSuchVolume(name)
    return this.#json(foreign(found.volume, found.driver), found.volume)
  }

  async list(
    filters: Filters = {},
    options: { readonly size?: boolean } = {},
  ): Promise<{ readonly Volumes: readonly Volume[]; readonly Warnings: readonly string[] }> {
    // Scripts remove what is dangling, so that filter leaves out what a prune keeps.
    const kept = filters['dangling'] === undefined ? undefined : await this.kept.among(this.#unused())
    const matches = volumeFilter(filters, name => this.#usersOf(name).length > 0 || kept?.has(name) === true)
    const { volumes, warnings } = options.size === true ? { volumes: [], warnings: [] } : await this.#plugins.list()
    const records = this.#records.all()
    const foreigners = volumes
      .filter(({ volume }) => this.#records.find(volume.name) === undefined)
      .map(({ driver, volume }) => foreign(volume, driver))
    const mountpoints = new Map(volumes.map(({ volume }) => [volume.name, volume]))
    const found = [...records, ...foreigners].filter(matches)
    if (options.size !== true)
      return { Volumes: found.map(record => this.#json(record, mountpoints.get(record.name))), Warnings: warnings }
    // As in dockerd, mounted file systems are not measured: their server may be slow or silent.
    const measured = found
      .filter(record => record.driver === undefined && !isMountedVolume(record.options ?? {}))
      .map(async record => ({
        ...this.#json(record),
        UsageData: {
          Size: await this.#options.trees.usage(this.#local.data(record.name)),
          RefCount: this.#usersOf(record.name).length,
        },
      }))
    return { Volumes: await Promise.all(measured), Warnings: [] }
  }

  /**
   * @param force ignores a missing volume, and drops one whose plugin fails
   * @param despite containers whose references to it do not count
   */
  async remove(name: string, force: boolean, despite: readonly string[] = []): Promise<void> {
    await this.#locks.run(name, async () => {
      const record = this.#records.find(name) ?? (await this.#foreignRecord(name, force))
      if (record === undefined) return
      const users = this.#usersOf(name).filter(id => !despite.includes(id))
      if (users.length > 0)
        throw new ShoalError('conflict', 'volume-in-use', `remove ${name}: volume is in use - [${users.join(', ')}]`)
      if (this.kept.isMarked(name)) await this.#setAside(name)
      await this.#removeNow(record, force)
    })
  }

  async #setAside(name: string): Promise<void> {
    const { root, mounts, logger } = this.#options
    const data = this.#local.data(name)
    // A disk that is mounted there keeps its data anyway.
    if (mounts.under(join(root, name)).length > 0 || (await isEmpty(data))) return
    await this.kept.setAside({ name, suffix: 'removed', data, isForGood: false }).catch((error: unknown) => {
      if (!isDiskFull(error)) throw error
      logger.warn('a volume is deleted at once, since the disk has no room to set it aside', { volume: name })
    })
  }

  #unused(): readonly VolumeRecord[] {
    return this.#records.all().filter(({ name }) => this.#usersOf(name).length === 0)
  }

  async #foreignRecord(name: string, force: boolean): Promise<VolumeRecord | undefined> {
    const found = await this.#plugins.find(name)
    if (found !== undefined) return foreign(found.volume, found.driver)
    if (force) return undefined
    throw noSuchVolume(name)
  }

  async #removeNow(record: VolumeRecord, force: boolean): Promise<void> {
    const name = record.driver ?? 'local'
    try {
      await (await this.#driver(name, `remove ${record.name}: `)).remove(record.name)
    } catch (error) {
      if (!force) throw error
      this.#options.logger.warn('a volume is forgotten whose driver could not remove it', {
        volume: record.name,
        driver: name,
        reason: messageOf(error),
      })
    }
    if (this.#records.find(record.name) !== undefined) await this.#records.remove(record.name)
    this.#options.events.publish('volume', 'destroy', record.name, { driver: name })
  }

  async prune(filters: Filters, signal?: AbortSignal, onDeleted?: (name: string) => void): Promise<VolumePruneReport> {
    checkFilters(filters, ['all', 'label', 'label!'])
    const all = booleanFilter(filters, 'all') === true
    const deleted: string[] = []
    let bytes = 0
    const wanted = this.#unused().filter(
      ({ driver, labels }) =>
        driver === undefined && (all || ANONYMOUS_LABEL in (labels ?? {})) && matchesPruneLabels(filters, labels),
    )
    const kept = await this.kept.among(wanted)
    for (const record of wanted.filter(({ name }) => !kept.has(name))) {
      if (signal?.aborted === true) break
      await this.#locks.run(record.name, async () => {
        // Checked again under the lock, because a new container may use the volume by now.
        if (this.#records.find(record.name) === undefined || this.#usersOf(record.name).length > 0) return
        if (this.kept.isMarked(record.name)) return
        bytes += await this.#options.trees.usage(this.#local.data(record.name))
        await this.#removeNow(record, true)
        deleted.push(record.name)
        onDeleted?.(record.name)
      })
    }
    this.#options.events.publish('volume', 'prune', '', { reclaimed: String(bytes) })
    return { VolumesDeleted: deleted, SpaceReclaimed: bytes, ...(kept.size > 0 && { VolumesKept: [...kept] }) }
  }

  /**
   * Mounts a volume for a starting container if needed, and returns its host directory.
   * @param place publishes a mount event with this mount point
   */
  async acquire(name: string, user: string, place?: MountPlace): Promise<string> {
    return this.#locks.run(name, async () => {
      await this.#requireDisks(name)
      const record = this.#get(name)
      const users = this.#active.get(name) ?? new Map<string, string>()
      const path = users.get(user) ?? (await this.#mount(record, user))
      this.#active.set(name, users.set(user, path))
      if (place !== undefined)
        this.#options.events.publish('volume', 'mount', name, {
          container: user,
          destination: place.destination,
          driver: record.driver ?? 'local',
          propagation: '',
          'read/write': String(place.writable),
        })
      return path
    })
  }

  /** Where a volume is mounted for this user; undefined if it is not. */
  pathOf(name: string, user: string): string | undefined {
    return this.#active.get(name)?.get(user)
  }

  /** Runs `work` with the ids of those who have a volume mounted, while nobody can mount or unmount it. */
  withoutNewUsers<T>(name: string, work: (users: readonly string[]) => Promise<T>): Promise<T> {
    return this.#locks.run(name, () => work([...(this.#active.get(name)?.keys() ?? [])]))
  }

  /** Also finds the volume on a disk that has just been mounted. @throws ShoalError `disk-missing` */
  async #requireDisks(name: string): Promise<void> {
    const { root, disks, resolveBind } = this.#options
    await this.#records.refresh()
    const record = this.#records.find(name)
    const options = record?.options ?? {}
    const isPlain = record !== undefined && record.driver === undefined && !isMountedVolume(options)
    const isBind = record?.driver === undefined && isBindVolume(options)
    const path = isBind ? resolveBind(options['device'] ?? '') : isPlain ? this.#local.data(name) : join(root, name)
    const disk = await disks.findMissing(path)
    if (disk !== undefined) throw diskMissingError(disk)
  }

  async #mount(record: VolumeRecord, user: string): Promise<string> {
    const name = record.driver ?? 'local'
    try {
      const { driver, path } = await this.#plugins.whenThere(name, async () => {
        const driver = await this.#driver(name, '')
        return { driver, path: await driver.mount(record.name, record.options ?? {}, user) }
      })
      if (name === 'local') return path
      await requireAnswer(this.#options.mounts, path).catch(async (error: unknown) => {
        await driver.unmount(record.name, record.options ?? {}, user).catch((err: unknown) => {
          this.#options.logger.warn('cannot unmount a hung volume', { volume: record.name, err })
        })
        throw error
      })
      return path
    } catch (cause) {
      const kind = cause instanceof ShoalError ? cause.kind : 'internal'
      throw new ShoalError(
        kind,
        'volume-mount-failed',
        `error while mounting volume '${name === 'local' ? this.#local.data(record.name) : ''}': ` +
          `${messageOf(cause)}`,
        { cause },
      )
    }
  }

  /** Registers a running container that already has the volume mounted. */
  adopt(name: string, user: string, path: string): void {
    const record = this.#records.find(name)
    if (record === undefined) return
    this.#active.set(name, (this.#active.get(name) ?? new Map<string, string>()).set(user, path))
    if (record.driver === undefined) this.#local.adopt(name, record.options ?? {}, user)
  }

  /** Unmounts unused volumes. Call after running containers were adopted and before any starts. */
  async settle(): Promise<void> {
    const mounted = this.#records.all().filter(({ driver, options }) => !driver && isMountedVolume(options ?? {}))
    await this.#local.unmountUnused(mounted.map(({ name }) => name))
  }

  /**
   * Releases a volume. A failing plugin is only logged, so that the container can end.
   * @param isContainer publishes an unmount event
   */
  async release(name: string, user: string, isContainer = false): Promise<void> {
    await this.#locks.run(name, async () => {
      const users = this.#active.get(name)
      const record = this.#records.find(name)
      if (users === undefined || !users.delete(user) || record === undefined) return
      if (users.size === 0) this.#active.delete(name)
      const driver = record.driver ?? 'local'
      if (driver === 'local') await this.#local.unmount(name, record.options ?? {}, user)
      else await this.#unmountPlugin(record, driver, user)
      if (isContainer) this.#options.events.publish('volume', 'unmount', name, { container: user, driver })
    })
  }

  async #unmountPlugin(record: VolumeRecord, driver: string, user: string): Promise<void> {
    try {
      await (await this.#driver(driver, '')).unmount(record.name, record.options ?? {}, user)
    } catch (error) {
      this.#options.logger.warn('a volume plugin did not unmount', {
        volume: record.name,
        driver,
        reason: messageOf(error),
      })
    }
  }

  /**
   * Fills an empty volume from an image's directory, with owners and modes. Skips a volume with contents. After a
   * crash, a new volume is still empty.
   * @param source host path that does not change meanwhile
   * @param subpath fills only this folder of the volume, if it exists and is empty
   */
  async copyUp(name: string, source: string, subpath?: string): Promise<void> {
    const user = `copy-${createHexId(this.#options.random).slice(0, 12)}`
    const target = await this.acquire(name, user)
    try {
      await this.#locks.run(name, async () => {
        if (subpath !== undefined) return fillSubpath(source, { data: target, subpath }, user, this.#options)
        if (!(await wantsCopyUp(source, target)) || (await hasFolderOwner(HOST_FILES, this.#local.data(name)))) return
        const record = this.#get(name)
        const isAlone = this.#active.get(name)?.size === 1 && (await readdir(target)).length === 0
        if (record.driver === undefined && !isMountedVolume(record.options ?? {}) && isAlone)
          await fillAtOnce(source, target, this.#options)
        else await copyUp(source, target, user, this.#options)
      })
    } finally {
      await this.release(name, user)
    }
  }

  #usersOf(name: string): readonly string[] {
    const others = [...(this.#active.get(name)?.keys() ?? []), ...(this.#claims.get(name) ?? [])]
    return [...new Set([...this.#options.usersOf(name), ...others])]
  }

  async #driver(name: string, prefix: string): Promise<VolumeDriver> {
    if (name === 'local') return this.#local
    try {
      return await this.#plugins.driver(name)
    } catch (error) {
      if (!(error instanceof ShoalError) || prefix === '') throw error
      throw new ShoalError(error.kind, error.code, `${prefix}${error.message}`, { cause: error })
    }
  }

  /** The volume as its plugin reports it, if the plugin answers. */
  async #described(record: VolumeRecord): Promise<DriverVolume | undefined> {
    if (record.driver === undefined) return undefined
    return (await this.#driver(record.driver, `get ${record.name}: `)).find(record.name)
  }

  #json(record: VolumeRecord, described?: DriverVolume): Volume {
    const driver = record.driver === undefined ? this.#local : this.#plugins.known(record.driver)
    return {
      CreatedAt: record.createdAt,
      Driver: record.driver ?? 'local',
      Labels: record.labels,
      Name: record.name,
      Options: record.options,
      Scope: driver?.scope ?? 'local',
      Mountpoint: record.driver === undefined ? this.#local.data(record.name) : (described?.mountpoint ?? ''),
      ...(described?.status === undefined ? {} : { Status: described.status }),
    }
  }

  #get(name: string): VolumeRecord {
    const record = this.#records.find(name)
    if (record === undefined) throw noSuchVolume(name)
    return record
  }
}

/** A record for a volume that only its plugin knows. */
function foreign(volume: DriverVolume, driver: string): VolumeRecord {
  return { name: volume.name, driver, createdAt: volume.createdAt ?? '', labels: null, options: null, anonymous: false }
}

function noSuchVolume(name: string): ShoalError {
  return new ShoalError('not-found', 'no-such-volume', `get ${name}: no such volume`)
}
