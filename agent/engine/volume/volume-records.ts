import { existsSync, renameSync, rmdirSync, statSync, unlinkSync } from 'node:fs'
import { mkdir, readdir, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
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
}

/** Prefix of folders being deleted; volume names cannot begin with a dot. */
const REMOVED_PREFIX = '.removed-'
/** Folder for the copies of other nodes' volumes, on the file system of the volumes that they may become. */
export const TREES_FOLDER = '.trees'
/** Temporary folder beside the data, for copying an image's files into a new volume. */
export const FILLING = '_filling'

export type VolumeIndex = Pick<VolumeRecords, 'all' | 'find' | 'watch'>

/** Volume records on disk. */
export class VolumeRecords {
  readonly #options: VolumeRecordsOptions
  readonly #records = new Map<string, VolumeRecord>()
  readonly #watchers = new Set<() => void>()

  constructor(options: VolumeRecordsOptions) {
    this.#options = options
  }

  /**
   * Loads all records. A folder without one belongs to an unacknowledged create if it is empty; otherwise its record
   * was lost, and it is left.
   */
  async open(): Promise<void> {
    const { root, logger } = this.#options
    await mkdir(root, { recursive: true, mode: 0o700 })
    for (const name of await readdir(root)) {
      if (name === TREES_FOLDER) continue
      if (name.startsWith(REMOVED_PREFIX)) {
        await this.#deleteFolder(join(root, name)).catch((err: unknown) =>
          logger.error('the data of a removed volume could not be deleted', { folder: join(root, name), err }),
        )
        continue
      }
      try {
        await removeUnfinished(join(root, name))
        await this.#options.trees.remove(join(root, name, FILLING))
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
        else if (isRecordOf(record, name)) this.#records.set(name, record)
        else throw damagedRecord(this.#path(name))
      } catch (err) {
        logger.error('a volume is left alone, for its record is damaged', { volume: name, reason: messageOf(err) })
      }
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
