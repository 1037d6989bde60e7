import { existsSync, renameSync, rmdirSync, statSync, unlinkSync } from 'node:fs'
import { readdir, rmdir, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { isDiskFull, messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import { syncDirectory } from '../../../src/system/replace-file.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import {
  createDurably,
  damagedRecord,
  makeDirectory,
  readJson,
  removeUnfinished,
  writeDurably,
} from '../../disk/durable-file.ts'
import type { Disks } from '../disks/disks.ts'
import { closeFolder } from '../files/close-folder.ts'
import type { FileTrees } from '../files/file-trees.ts'

/** Record of a volume, in a folder of its name. Volumes of the driver `local` have their data beside it. */
export interface VolumeRecord {
  readonly name: string
  readonly createdAt: string
  /** Absent for `local`. */
  readonly driver?: string
  /** null when the request had no labels field; clients see the difference to an empty one. */
  readonly labels: Readonly<Record<string, string>> | null
  readonly options: Readonly<Record<string, string>> | null
  readonly anonymous: boolean
  /**
   * The container of an anonymous volume, which is removed with it. Unset when the container was removed without its
   * volumes.
   */
  readonly owner?: string | undefined
}

export interface VolumeRecordsOptions {
  readonly root: string
  readonly logger: Logger
  readonly random: Random
  readonly mounts: Pick<KernelMounts, 'under' | 'unmount'>
  readonly trees: Pick<FileTrees, 'remove'>
  readonly disks: Disks
  /** Called when the folder of volumes was found anew, before its volumes are used. */
  readonly onOpened: () => Promise<void>
}

/** Prefix of folders being deleted; volume names cannot begin with a dot. */
const REMOVED_PREFIX = '.removed-'
/** Folder for the copies of other nodes' volumes, on the file system of the volumes that they may become. */
export const TREES_FOLDER = '.trees'
/** Temporary folder beside the data, for copying an image's files into a new volume. */
export const FILLING = '_filling'

export type VolumeIndex = Pick<VolumeRecords, 'all' | 'find' | 'watch' | 'refresh' | 'generation'>

/** Volume records on disk. */
export class VolumeRecords {
  readonly #options: VolumeRecordsOptions
  readonly #watchers = new Set<() => void>()
  readonly #refreshLock = new Mutex()
  #records = new Map<string, VolumeRecord>()
  /** What the records were read from: the folder of volumes, '' without its disk, and the mount points in it. */
  #read: { readonly folder: string; readonly points: readonly string[] } | undefined
  #generation = 0

  constructor(options: VolumeRecordsOptions) {
    this.#options = options
  }

  /** Counts the readings of records. A volume that vanishes with one was not removed: its disk has changed. */
  get generation(): number {
    return this.#generation
  }

  /** Loads the records, and later those that a mount or an unmount has changed. */
  refresh(): Promise<void> {
    return this.#refreshLock.run(async () => {
      const { root, disks, onOpened } = this.#options
      const table = disks.readTable()
      const isMissing = (await disks.findMissing(root)) !== undefined
      const [before, points] = [this.#read, table.pointsIn(root).map(point => basename(point))]
      if (before?.folder !== (isMissing ? '' : await identityOf(root))) {
        if (!isMissing) await closeFolder(root)
        const folder = isMissing ? '' : await identityOf(root)
        const records = new Map<string, VolumeRecord>()
        for (const name of isMissing ? [] : await readdir(root)) await this.#load(name, records)
        if (!isMissing) await onOpened()
        this.#records = records
        this.#read = { folder, points }
      } else {
        const changed = [...points, ...before.points].filter(at => points.includes(at) !== before.points.includes(at))
        if (changed.length === 0) return
        for (const name of changed) await this.#load(name, this.#records)
        this.#read = { ...before, points }
      }
      this.#generation++
      for (const watcher of this.#watchers) watcher()
    })
  }

  /**
   * Loads the record of a folder. A folder without one belongs to an unacknowledged create if it is empty; otherwise
   * its record was lost, and it is left.
   */
  async #load(name: string, records: Map<string, VolumeRecord>): Promise<void> {
    const { root, disks, trees, logger } = this.#options
    const folder = join(root, name)
    if (name === TREES_FOLDER || name === 'lost+found') return
    if (name.startsWith(REMOVED_PREFIX))
      return this.#deleteFolder(folder).catch((err: unknown) =>
        logger.error('the data of a removed volume could not be deleted', { folder, err }),
      )
    if ((await disks.findMissing(folder)) !== undefined) return void records.delete(name)
    try {
      await removeUnfinished(folder)
      await trees.remove(join(folder, FILLING))
      // What createDurably() leaves when the power fails before the client has its answer.
      if (statSync(this.#path(name), { throwIfNoEntry: false })?.size === 0) {
        logger.warn(
          'a volume has an empty record, as when the power fails while it is made: it is given up if it is empty',
          {
            volume: name,
          },
        )
        unlinkSync(this.#path(name))
      }
      const record = await readJson<VolumeRecord>(this.#path(name))
      if (record === undefined) await this.#removeEmpty(name)
      else if (isRecordOf(record, name)) records.set(name, record)
      else throw damagedRecord(this.#path(name))
    } catch (err) {
      logger.error('a volume is left alone, for its record is damaged', { volume: name, reason: messageOf(err) })
    }
  }

  all(): readonly VolumeRecord[] {
    return [...this.#records.values()]
  }
  find(name: string): VolumeRecord | undefined {
    return this.#records.get(name)
  }
  ownedBy(containerId: string): readonly VolumeRecord[] {
    return this.all().filter(record => record.owner === containerId)
  }

  /** Calls back after a volume was created or removed, until the result is disposed. */
  watch(callback: () => void): Disposable {
    this.#watchers.add(callback)
    return { [Symbol.dispose]: () => void this.#watchers.delete(callback) }
  }

  /** Writes a record, and creates its folder if needed. Durable when it returns. */
  async save(record: VolumeRecord): Promise<void> {
    const { root } = this.#options
    const text = JSON.stringify(record)
    if (this.#records.has(record.name)) await writeDurably(this.#path(record.name), text, { sync: true })
    else {
      await makeDirectory(join(root, record.name), 0o755)
      await createDurably(this.#path(record.name), text, [root])
    }
    this.#records.set(record.name, record)
    for (const watcher of this.#watchers) watcher()
  }

  /** Renames the folder before deleting it, so that a crash leaves either the whole volume or none. */
  async remove(name: string): Promise<void> {
    const { root, random } = this.#options
    const removed = join(root, `${REMOVED_PREFIX}${createHexId(random).slice(0, 16)}`)
    await this.#unmountBelow(join(root, name))
    try {
      renameSync(join(root, name), removed)
    } catch (error) {
      if (!isDiskFull(error) && existsSync(join(root, name))) throw error
      // The new name may need a block, or the folder was deleted by hand.
      // The record goes last, so that a crash leaves a volume to remove again.
      await this.#options.trees.remove(join(root, name, '_data'))
      await this.#options.trees.remove(join(root, name))
    }
    this.#records.delete(name)
    for (const path of [join(root, name), join(root, name, '_data')]) this.#options.disks.forget(path)
    for (const watcher of this.#watchers) watcher()
    const isGone = removeEmptyVolume(removed)
    await syncDirectory(root)
    if (isGone) return
    await this.#deleteFolder(removed)
  }

  async #removeEmpty(name: string): Promise<void> {
    const folder = join(this.#options.root, name)
    for (const path of [join(folder, '_data'), folder]) {
      await rmdir(path).catch((cause: NodeJS.ErrnoException) => {
        if (cause.code === 'ENOTEMPTY')
          throw new ShoalError(
            'internal',
            'record-damaged',
            `${this.#path(name)} is missing beside a folder that holds data; restore it, or move ${folder} away`,
            { cause },
          )
        if (cause.code !== 'ENOENT') throw cause
      })
    }
  }

  async #deleteFolder(path: string): Promise<void> {
    await this.#unmountBelow(path)
    await this.#options.trees.remove(path)
  }

  /** Mounts below the folder contain foreign data, which must not be deleted with it. */
  async #unmountBelow(path: string): Promise<void> {
    const { mounts } = this.#options
    const found = mounts.under(path)
    for (const target of found) await mounts.unmount(target)
    const left = found.length === 0 ? undefined : mounts.under(path)[0]
    if (left !== undefined)
      throw new ShoalError(
        'conflict',
        'volume-in-use',
        `something is mounted at ${left} and cannot be unmounted; unmount it before the volume is removed`,
      )
  }

  #path(name: string): string {
    return join(this.#options.root, name, 'volume.json')
  }
}

/** Changes when something is mounted at the folder, or unmounted. */
async function identityOf(folder: string): Promise<string> {
  const found = await stat(folder, { bigint: true }).catch(() => undefined)
  return `${found?.dev}:${found?.ino}`
}

/** Removes a volume without files, at once instead of by many calls on other threads. Returns whether it was one. */
function removeEmptyVolume(folder: string): boolean {
  try {
    rmdirSync(join(folder, '_data'))
    unlinkSync(join(folder, 'volume.json'))
    rmdirSync(folder)
    return true
  } catch {
    return false
  }
}

/** Whether a parsed record has all required fields. */
function isRecordOf(record: Partial<VolumeRecord>, name: string): boolean {
  return (
    record.name === name &&
    typeof record.createdAt === 'string' &&
    [record.labels, record.options].every(part => typeof part === 'object')
  )
}
