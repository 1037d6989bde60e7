import { realpath, statfs } from 'node:fs/promises'
import type { Volume } from '../../../api/generated/objects.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { createId } from '../../../base/ids.ts'
import { SnapshotWatch } from './backup/snapshot-watch.ts'
import { VolumeSplit } from './backup/volume-split.ts'
import type { SnapshotOrder, TakeSnapshot, VolumeSnapshot } from './job-runner.ts'
import { dataFolderOf } from './set-aside.ts'
import { LocalSource } from './transfer/local-source.ts'
import { requireRsync } from './transfer/rsync.ts'
import type { TransferDeps } from './transfer/transfer-jobs.ts'
import { TreeReceiver } from './transfer/tree-receiver.ts'

/** Longest freeze for a backup if no label limits it. A long pause once a day is better than no backup. */
const BACKUP_FREEZE_MS = 5 * 60_000
/** A volume with fewer files is copied: that is quick, and never has to be repeated. */
const IN_PLACE_FILES_MIN = 5_000
/** ext4, XFS and btrfs, as in statfs(2). They set a ctime at each rename, and at writes through mmap. */
const EXACT_CTIME_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e]
/** The wall clock may fall behind by this much during a backup. More could hide a change; see `CTIME_MARGIN_MS`. */
const CLOCK_STEP_MS_MAX = 500

type SnapshotDeps = Omit<TransferDeps, 'incomingTasksOf' | 'transport'>

/**
 * Returns a function that snapshots local volumes: by reflink if the file system supports it, or else by rsync to the
 * same disk. Of many files, only the changing ones are copied; see volume-split.ts. If freezing is disabled, the
 * snapshot is the live folders, and the `after` hook runs on disposal.
 */
export function snapshotTaker(deps: SnapshotDeps): TakeSnapshot {
  return async (volumes, order, signal) => {
    for (const volume of volumes) await deps.check(volume)
    const snapshot = new LocalSnapshot(deps, volumes, signal)
    try {
      await snapshot.take(order)
      return snapshot
    } catch (error) {
      await snapshot[Symbol.asyncDispose]()
      throw error
    }
  }
}

class LocalSnapshot implements VolumeSnapshot {
  readonly volumes = new Map<string, string>()
  readonly layers = new Map<string, string>()
  readonly inPlace = new Map<string, string>()
  atMs = 0
  readonly #deps: SnapshotDeps
  readonly #records: readonly Volume[]
  readonly #treeId: string
  readonly #watch: SnapshotWatch
  readonly #signal: AbortSignal
  readonly #source: LocalSource
  readonly #tree: AsyncDisposable
  /** By volume id. */
  readonly #splits = new Map<string, VolumeSplit>()
  readonly #clockOffsetMs: number
  #taking: Promise<void> | undefined

  constructor(deps: SnapshotDeps, volumes: readonly Volume[], signal: AbortSignal) {
    const { host, trees } = deps
    const ids = volumes.map(({ id }) => id)
    this.#deps = deps
    this.#records = volumes
    this.#treeId = createId(host.random)
    const folders = volumes.flatMap(volume => [dataFolderOf(host, volumeName(volume)), trees.folderOfTrees(volume.id)])
    this.#watch = new SnapshotWatch(host.clock, folders)
    this.#signal = AbortSignal.any([signal, this.#watch.signal])
    const options = { host, trees, volumes, freezeDefaultMs: BACKUP_FREEZE_MS, signal: this.#signal }
    this.#source = new LocalSource({ ...options, purpose: 'copy' })
    this.#tree = trees.hold(this.#treeId, ids)
    this.#clockOffsetMs = host.clock.nowMs() - host.clock.monotonicMs()
  }

  get pauseMs(): number {
    return this.#source.pauseMs
  }

  async take(order: SnapshotOrder): Promise<void> {
    this.#taking = this.#take(order)
    await this.#watch.during(this.#taking, this.#source)
  }

  async isIntact(): Promise<boolean> {
    const { clock } = this.#deps.host
    for (const split of this.#splits.values())
      if (!(await this.#watch.during(split.isIntact(this.#signal), this.#source))) return false
    return this.#splits.size === 0 || clock.nowMs() - clock.monotonicMs() > this.#clockOffsetMs - CLOCK_STEP_MS_MAX
  }

  /** After a stall, the containers are thawed at once, and the copies are deleted when the disk answers again. */
  async [Symbol.asyncDispose](): Promise<void> {
    const cleanUp = async (): Promise<void> => {
      await Promise.allSettled([this.#taking, this.#watch.signal.aborted && this.#source[Symbol.asyncDispose]()])
      await this.#source[Symbol.asyncDispose]()
      await this.#tree[Symbol.asyncDispose]()
    }
    const warn = (err: unknown): void => this.#deps.host.logger.warn('a snapshot is not deleted yet', { err })
    await this.#watch.during(cleanUp().catch(warn), this.#source).catch(warn)
  }

  async #take({ opened, mayReadInPlace }: SnapshotOrder): Promise<void> {
    const { host, trees } = this.#deps
    const source = this.#source
    const facts = source.freezeMs > 0 ? await source.describe() : {}
    if (source.freezeMs === 0 || (await source.canClone())) {
      await opened
      await source.before()
      if (source.freezeMs > 0) await source.hold(host.clock.nowMs())
      this.#noteAge(source.freezeMs > 0 ? await source.release() : 0)
      for (const volume of this.#records) this.volumes.set(volumeName(volume), source.folderOf(volume.id))
      return
    }
    // A snapshot that is read in place may have to be repeated, and a hook should run once.
    if (mayReadInPlace && !this.#records.some(hasHooks))
      for (const { id } of this.#records) await this.#split(id, facts[id]?.files ?? 0)
    const copied = this.#records.filter(({ id }) => this.#splits.get(id)?.needsCopy ?? true)
    if (copied.length > 0) await opened
    this.#noteAge(copied.length > 0 ? await this.#copy(copied) : 0)
    for (const volume of this.#records) await this.#arrange(volume, trees.dataOf(volume.id, this.#treeId))
  }

  async #split(volumeId: string, files: number): Promise<void> {
    const { host } = this.#deps
    const folder = this.#source.folderOf(volumeId)
    if (files < IN_PLACE_FILES_MIN || !EXACT_CTIME_FILE_SYSTEMS.includes((await statfs(folder)).type >>> 0)) return
    // restic would not see what is mounted there.
    if (host.kernel.mounts.under(folder).some(path => path !== folder)) return
    const split = await VolumeSplit.find({ host, folder, stampMs: await this.#source.stamp() }, files, this.#signal)
    if (split !== undefined) this.#splits.set(volumeId, split)
  }

  /** @returns the age of the copy */
  async #copy(volumes: readonly Volume[]): Promise<number> {
    const { host, trees } = this.#deps
    await requireRsync(host.kernel.processes, host.hostname)
    const receiver = new TreeReceiver({
      host,
      trees,
      source: this.#source,
      volumes,
      parts: this.#splits,
      treeId: this.#treeId,
      onBytes: count => (this.#watch.bytes += count),
      signal: this.#signal,
    })
    await receiver.catchUp()
    return receiver.finish(false)
  }

  async #arrange(volume: Volume, copy: string): Promise<void> {
    const name = volumeName(volume)
    const split = this.#splits.get(volume.id)
    if (split === undefined) return void this.volumes.set(name, copy)
    const live = await realpath(this.#source.folderOf(volume.id))
    const realCopy = split.needsCopy ? await realpath(copy) : ''
    this.inPlace.set(name, live)
    for (const { path, isCopy } of split.layers)
      (path === '' ? this.volumes : this.layers).set(name + path, (isCopy ? realCopy : live) + path)
  }

  #noteAge(ageMs: number): void {
    this.atMs = Math.round(this.#deps.host.clock.nowMs() - ageMs)
  }
}

function hasHooks(volume: Volume): boolean {
  return [settingsOf(volume), ...(volume.spec?.otherHooks ?? [])].some(({ before, after }) => before + after !== '')
}
