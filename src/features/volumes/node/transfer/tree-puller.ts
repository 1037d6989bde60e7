import { createReadStream, lstatSync, realpathSync, unlinkSync } from 'node:fs'
import { appendFile, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { createId } from '../../../../base/ids.ts'
import type { VolumeHost } from '../volume-host.ts'
import { pullWithRsync } from './rsync.ts'
import { LARGE_FILE_BYTES, transferFailed, type Source, type SurveyQuery, type VolumeStats } from './source.ts'
import { changesSince, DIGEST_LENGTH, digestOf, folderDigests, itemsOf, queryOf, RECORD } from './survey.ts'

/** Above this, holes are compressed on the wire: rsync sends them as zeros. */
const COMPRESS_HOLE_BYTES = 256 * 2 ** 20
const SMALL_FILES = `--max-size=${LARGE_FILE_BYTES - 1}`
const LARGE_FILES = `--min-size=${LARGE_FILE_BYTES}`

/** An earlier copy. Unchanged files become hard links to it, and it stays as it is. */
export interface Basis {
  readonly folder: string
  /** It has every change from before this time of the source. */
  readonly sinceMs: number
  /** The same for the still earlier copy that the folder to fill holds. Absent: that folder is empty. */
  readonly spareSinceMs?: number | undefined
}

interface TreePullerOptions {
  readonly host: Pick<VolumeHost, 'kernel' | 'monitorPath' | 'random' | 'clock'>
  readonly source: Pick<Source, 'survey' | 'rsync'>
  readonly volumeId: string
  readonly facts: Omit<VolumeStats, 'labels'>
  /** The folder to fill, which nothing else writes to. */
  readonly into: string
  readonly basis?: Basis | undefined
  readonly onBytes: (count: number) => void
  readonly signal: AbortSignal
}

/** The records of a survey by kind. Those of folders are whole, the others are paths. */
type SurveyLists = Readonly<Record<'changed' | 'changedEarlier' | 'hardLinked' | 'large' | 'folder', PathList>> &
  AsyncDisposable

/** Makes a folder equal to one volume of a source. */
export class TreePuller {
  readonly #options: TreePullerOptions
  /** Of the folders in `into`, until something is written there. */
  #digests: ReadonlySet<bigint> | undefined

  constructor(options: TreePullerOptions) {
    this.#options = options
  }

  /** Copies everything that the basis lacks, large and small files side by side. */
  async first(): Promise<void> {
    const { basis } = this.#options
    await (basis === undefined ? this.#copyAll() : this.#copyIncrementally(basis))
  }

  /**
   * Copies what changed since then. Files with a newer ctime are compared by content, whatever their size and mtime
   * say, and only the blocks that differ are rewritten.
   * @param isLive the source's files may change meanwhile
   */
  async changes(sinceMs: number, isLive: boolean): Promise<void> {
    await using lists = await this.#survey(changesSince(sinceMs))
    await this.#breakHardLinks(lists.changed)
    await this.#rsyncList(lists.changed, this.#byContent, isLive)
    await this.#syncFolders(lists, isLive)
  }

  async #copyAll(): Promise<void> {
    const { facts } = this.#options
    // Looking for holes costs time, so it is left out where the scan found none.
    const sparse = facts.holeBytes > 0 ? ['--sparse'] : []
    if (facts.largeFiles === 0) return this.#rsync(sparse, true)
    const large = async (): Promise<void> => {
      await using lists = await this.#survey(queryOf(RECORD.large))
      await this.#rsyncList(lists.large, sparse, true)
    }
    await awaitAll(this.#rsync([...sparse, SMALL_FILES], true), large())
  }

  async #copyIncrementally({ folder, sinceMs, spareSinceMs }: Basis): Promise<void> {
    const { facts, into } = this.#options
    if (spareSinceMs === undefined) await this.#link(folder)
    await using lists = await this.#survey(changesSince(sinceMs, spareSinceMs))
    await this.#breakHardLinks(lists.changed)
    const small = async (sizes: readonly string[]): Promise<void> => {
      // The basis has these already. Linking them keeps the two trees from storing them twice.
      await removeConflictingPaths(into, lists.changedEarlier, 1)
      await this.#rsyncList(lists.changedEarlier, ['--sparse', `--link-dest=${folder}`], true)
      await this.#rsyncList(lists.changed, [...this.#byContent, ...sizes], true)
    }
    if (facts.largeFiles === 0) await small([])
    else await awaitAll(small([SMALL_FILES]), this.#rsyncList(lists.changed, [...this.#byContent, LARGE_FILES], true))
    await this.#syncFolders(lists, true)
  }

  /** Has rsync compare the entries of the folders that differ: finds deletions, renamed folders and attributes. */
  async #syncFolders({ folder, hardLinked }: SurveyLists, isLive: boolean): Promise<void> {
    const { host, into, signal } = this.#options
    const ours = (this.#digests ??= await folderDigests(host, into, signal))
    const differs = (record: string): boolean => record[0] === RECORD.changedFolder || !ours.has(digestOf(record))
    await using list = new PathList(`${into}.differing`)
    for await (const records of folder.read())
      await list.add(records.filter(differs).map(record => record.slice(1 + DIGEST_LENGTH)))
    if (list.isEmpty) return
    await removeConflictingPaths(into, hardLinked, Infinity)
    // rsync links only names that it sees in one run.
    for await (const paths of hardLinked.read()) await list.add(paths)
    await this.#rsyncList(list, ['--delete', '--sparse'], isLive)
  }

  async #link(basis: string): Promise<void> {
    const { host, into, signal } = this.#options
    const { code, stderr } = await host.kernel.processes.run(['cp', '-al', '-T', basis, into], { signal })
    if (code !== 0) throw transferFailed(`cannot link the previous copy: ${stderr.toString().split('\n')[0]}`)
  }

  /** Deletes files that have other names too: a write in place would change the basis, or a former hard link. */
  async #breakHardLinks(list: PathList): Promise<void> {
    await removeConflictingPaths(this.#options.into, list, 2)
  }

  /** A file that was unshared is rebuilt from its version in the basis. */
  get #byContent(): readonly string[] {
    const { basis } = this.#options
    return ['--ignore-times', '--inplace', '--sparse', ...(basis ? [`--link-dest=${basis.folder}`] : [])]
  }

  async #survey(query: SurveyQuery): Promise<SurveyLists> {
    const { source, volumeId, into } = this.#options
    const listOf = (name: string): PathList => new PathList(`${into}.${name}`)
    const paths = {
      changed: listOf('changed'),
      changedEarlier: listOf('earlier'),
      hardLinked: listOf('linked'),
      large: listOf('large'),
    }
    const folder = listOf('folders')
    for await (const records of itemsOf(await source.survey(volumeId, query))) {
      const ofKind = (...kinds: string[]): string[] => records.filter(record => kinds.includes(record.charAt(0)))
      await folder.add(ofKind(RECORD.folder, RECORD.changedFolder))
      for (const [kind, list] of Object.entries(paths))
        await list.add(ofKind(RECORD[kind as keyof typeof paths]).map(record => record.slice(1)))
    }
    const dispose = async (): Promise<void> => {
      for (const list of [folder, ...Object.values(paths)]) await list[Symbol.asyncDispose]()
    }
    return { ...paths, folder, [Symbol.asyncDispose]: dispose }
  }

  async #rsyncList(list: PathList, options: readonly string[], isLive: boolean): Promise<void> {
    if (list.isEmpty) return
    await this.#rsync([`--files-from=${list.file}`, '--from0', '--ignore-missing-args', '--force', ...options], isLive)
  }

  async #rsync(options: readonly string[], isLive: boolean): Promise<void> {
    const { host, source, volumeId, facts, into, onBytes, signal } = this.#options
    this.#digests = undefined
    const password = createId(host.random)
    const all = [...options, ...(facts.holeBytes > COMPRESS_HOLE_BYTES ? ['--compress', '--compress-level=1'] : [])]
    const connection = await source.rsync(volumeId, password)
    const pull = { connection, clock: host.clock, password, options: all, into, isLive, onBytes }
    await pullWithRsync(host.kernel.processes, pull, signal)
  }
}

/** Waits for all, also after a failure: the caller may delete the tree next. */
async function awaitAll(...copies: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(copies)) if (result.status === 'rejected') throw result.reason
}

/** The lists of paths that a pass gives to rsync. They are files, so that memory does not grow with the volume. */

/** Few items at a time: their handling blocks the event loop. */
const READ_BYTES = 16_384

/** A file of items, each ended by a NUL. Disposal deletes it. */
class PathList implements AsyncDisposable {
  readonly file: string
  #isEmpty = true

  constructor(file: string) {
    this.file = file
  }

  get isEmpty(): boolean {
    return this.#isEmpty
  }

  async add(items: readonly string[]): Promise<void> {
    if (items.length === 0) return
    const flag = this.#isEmpty ? 'w' : 'a'
    await appendFile(this.file, `${items.join('\0')}\0`, { encoding: 'latin1', mode: 0o600, flag })
    this.#isEmpty = false
  }

  async *read(): AsyncIterable<readonly string[]> {
    if (!this.#isEmpty) yield* itemsOf(createReadStream(this.file, { highWaterMark: READ_BYTES }))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.file, { force: true })
  }
}

/**
 * Deletes the listed files of a tree that have at least `linksMin` hard links, and folders that are in the place of a
 * listed file: rsync fails on a folder that is to become a hard link.
 */
async function removeConflictingPaths(tree: string, files: PathList, linksMin: number): Promise<void> {
  const root = realpathSync.native(tree, 'latin1')
  const bytesOf = (path: string): Buffer => Buffer.from(path, 'latin1')
  // A symbolic link or ".." may lead out of the tree.
  const isDirect = (path: string): boolean => realpathSync.native(bytesOf(path), 'latin1') === path
  for await (const names of files.read())
    for (const name of names) {
      const path = `${root}/${name.replace(/^\.\//, '')}`
      const stats = lstatQuietly(bytesOf(path))
      if (stats?.isDirectory() === true) {
        if (isDirect(path)) await removeTree(bytesOf(path))
      } else if (stats !== undefined && stats.nlink >= linksMin && isDirect(dirname(path))) unlinkSync(bytesOf(path))
    }
}

function lstatQuietly(path: Buffer): ReturnType<typeof lstatSync> {
  try {
    return lstatSync(path, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}
