import { dirname } from 'node:path'
import type { VolumeFiles } from '../../../../agent/engine/volume/volume-files.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import type { Dice } from '../dice.ts'
import { Content } from './content.ts'

export const VOLUMES_FOLDER = '/volumes'
const FILE = 'content'
const FOLDER = Symbol('folder')
const FLUSH_MS_MAX = 200

/** By path. A string is the text of a file. */
type Entries = ReadonlyMap<string, typeof FOLDER | string | Content>

export interface Stored {
  readonly content: Content
  /** Undefined for a complete copy in `.trees`. */
  readonly volume: string | undefined
}

/** A host's folder of volumes, with an ordered journal: a power cut undoes some of the changes since the last flush. */
export class MemoryDisk {
  readonly #dice: Dice
  readonly #onLoss: (lost: Stored) => void
  #entries: Entries = new Map([[VOLUMES_FOLDER, FOLDER]])
  /** The earlier states to which a power cut may return. */
  #unflushed: Entries[] = []

  /** @param onLoss is told of data that an operation has deleted, or made unusable */
  constructor(dice: Dice, onLoss: (lost: Stored) => void) {
    this.#dice = dice
    this.#onLoss = onLoss
  }

  /** The data from which a service could continue. */
  get stored(): readonly Stored[] {
    return [...this.#entries].flatMap(([path, content]): Stored | [] => {
      if (!(content instanceof Content)) return []
      if (!path.includes('/.trees/')) return { content, volume: path.split('/')[2] }
      return this.#entries.has(`${dirname(dirname(path))}/tree.json`) ? { content, volume: undefined } : []
    })
  }

  contentIn(folder: string): Content | undefined {
    const entry = this.#entries.get(`${folder}/${FILE}`)
    return entry instanceof Content ? entry : undefined
  }

  put(folder: string, content: Content): void {
    this.#write(`${folder}/${FILE}`, content)
  }

  flush(): void {
    this.#unflushed = []
  }

  /** As a provider's snapshot of the disk. @returns a function that resets the disk to it */
  snapshot(): () => void {
    const entries: Entries = new Map(
      [...this.#entries].map(([path, entry]) => [path, entry instanceof Content ? entry.copy() : entry]),
    )
    return () => {
      this.#entries = entries
      this.flush()
    }
  }

  cutPower(): void {
    this.#entries = this.#dice.pick([this.#entries, ...this.#unflushed])
    this.flush()
  }

  /** The disk as one run of the daemon sees it. Its flushes take time, in which the daemon may die. */
  filesFor(clock: Clock): VolumeFiles {
    const syncFolder = async (): Promise<void> => {
      await clock.sleep(this.#dice.wide(1, FLUSH_MS_MAX))
      this.flush()
    }
    return {
      exists: path => this.#entries.has(path),
      isEmpty: async folder => this.#below(folder).length === 0,
      foldersIn: async folder =>
        this.#below(folder)
          .filter(path => dirname(path) === folder && this.#entries.get(path) === FOLDER)
          .map(path => path.slice(folder.length + 1)),
      readJson: async <T>(path: string) => {
        const text = this.#entries.get(path)
        return typeof text === 'string' ? (JSON.parse(text) as T) : undefined
      },
      writeJson: async (path, value) => {
        await syncFolder()
        this.#write(path, JSON.stringify(value))
        await syncFolder()
      },
      makeFolder: async path => this.#makeFolder(path),
      makeFolderSync: path => this.#makeFolder(path),
      rename: (from, to) => this.#rename(from, to),
      remove: path => this.#remove(path),
      removeIfEmpty: async folder => (this.#below(folder).length === 0 ? this.#remove(folder) : undefined),
      syncFolder,
    }
  }

  #below(folder: string): readonly string[] {
    const prefix = `${folder}/`
    return [...this.#entries.keys()].filter(path => path.startsWith(prefix))
  }

  #write(path: string, entry: typeof FOLDER | string | Content): void {
    if (!this.#entries.has(dirname(path))) throw systemError('ENOENT', path)
    this.#become(new Map(this.#entries).set(path, entry))
  }

  #makeFolder(path: string): void {
    if (this.#entries.has(path)) return
    this.#makeFolder(dirname(path))
    this.#write(path, FOLDER)
  }

  #rename(from: string, to: string): void {
    if (!this.#entries.has(from) || !this.#entries.has(dirname(to))) throw systemError('ENOENT', from)
    if (this.#below(to).length > 0) throw systemError('ENOTEMPTY', to)
    const moved = new Set([from, ...this.#below(from)])
    const renamed = (path: string): string => (moved.has(path) ? to + path.slice(from.length) : path)
    this.#become(new Map([...this.#entries].map(([path, entry]) => [renamed(path), entry])))
  }

  #remove(path: string): void {
    if (!this.#entries.has(path)) return
    const removed = new Set([path, ...this.#below(path)])
    this.#become(new Map([...this.#entries].filter(([each]) => !removed.has(each))))
  }

  #become(entries: Entries): void {
    const before = this.stored
    this.#unflushed.push(this.#entries)
    this.#entries = entries
    const after = new Set(this.stored.map(({ content }) => content))
    for (const stored of before) if (!after.has(stored.content)) this.#onLoss(stored)
  }
}

export function dataFolder(volume: string): string {
  return `${VOLUMES_FOLDER}/${volume}/_data`
}

function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code })
}
