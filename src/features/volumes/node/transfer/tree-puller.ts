import { createReadStream, lstatSync, realpathSync, unlinkSync } from 'node:fs'
import { appendFile, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { createId } from '../../../../base/ids.ts'
import type { VolumeHost } from '../volume-host.ts'
import { mirrorFile } from './mirror-file.ts'
import { pullWithRsync } from './rsync.ts'
import {
  LARGE_FILE_BYTES,
  transferFailedError,
  type TransferSource,
  type FileScanQuery,
  type VolumeStats,
} from './source.ts'
import {
  queryForChangesSince,
  DIGEST_LENGTH,
  parseFolderDigest,
  folderDigests,
  splitAtNul,
  queryWithoutCtimes,
  SURVEY_RECORD_KINDS,
} from './survey.ts'

/** Compression is enabled for volumes with more sparse-file holes than this, since rsync sends holes as zeros. */
const COMPRESS_ABOVE_HOLE_BYTES = 256 * 2 ** 20
const SMALL_FILES_FLAG = `--max-size=${LARGE_FILE_BYTES - 1}`
const LARGE_FILES_FLAG = `--min-size=${LARGE_FILE_BYTES}`

/**
 * The previous copy, as the base of an incremental copy. Unchanged files are hard-linked to it; it is never modified.
 */
export interface IncrementalBase {
  readonly folder: string
  /** The previous copy includes every change before this time, by the source's clock. */
  readonly sinceMs: number
  /** Like `sinceMs`, for the even older copy that the target folder already holds. Absent if that folder is empty. */
  readonly spareSinceMs?: number | undefined
}

/** The part of a volume that is to be copied. */
export interface VolumePart {
  /** rsync's rules for it. */
  readonly filters: readonly string[]
  /** Whether a record of a scan concerns it. */
  includes(record: string): boolean
}

interface TreePullerOptions {
  readonly host: Pick<VolumeHost, 'kernel' | 'monitorPath' | 'random' | 'clock'>
  readonly source: Pick<TransferSource, 'survey' | 'rsync' | 'folderOf'>
  readonly volumeId: string
  readonly facts: Omit<VolumeStats, 'labels'>
  readonly part?: VolumePart | undefined
  /** The folder to fill, which nothing else writes to. */
  readonly into: string
  readonly basis?: IncrementalBase | undefined
  readonly onBytes: (count: number) => void
  readonly signal: AbortSignal
}

/** The results of a file scan, by kind. `folder` holds full records, and the other lists hold only paths. */
type SurveyLists = Readonly<Record<'changed' | 'changedEarlier' | 'hardLinked' | 'large' | 'folder', PathList>> &
  AsyncDisposable

/** Syncs one volume from a source into a local folder with rsync. */
export class TreePuller {
  readonly #options: TreePullerOptions
  /** Cached digests of the folders in the target, cleared whenever rsync writes there. */
  #digests: ReadonlySet<bigint> | undefined

  constructor(options: TreePullerOptions) {
    this.#options = options
  }

  /** Runs the first pass: copies everything that the previous copy lacks, large and small files in parallel. */
  async first(): Promise<void> {
    const { basis } = this.#options
    await (basis === undefined ? this.#copyAll() : this.#copyIncrementally(basis))
  }

  /**
   * Copies what changed since then. Files with a newer ctime are compared by content, because size and mtime miss
   * writes through mmap, and programs that set the time. Only the blocks that differ are rewritten.
   * @param isLive the source's files may change meanwhile
   */
  async changes(sinceMs: number, isLive: boolean): Promise<void> {
    await using lists = await this.#survey(queryForChangesSince(sinceMs))
    await this.#breakHardLinks(lists.changed)
    await this.#copyFiles(lists.changed, this.#byContent, isLive)
    await this.#syncFolders(lists, isLive)
  }

  async #copyAll(): Promise<void> {
    const { facts } = this.#options
    // Looking for holes costs time, so it is left out where the scan found none.
    const sparse = facts.holeBytes > 0 ? ['--sparse'] : []
    if (facts.largeFiles === 0) return this.#rsync(sparse, true)
    const large = async (): Promise<void> => {
      await using lists = await this.#survey(queryWithoutCtimes(SURVEY_RECORD_KINDS.large))
      await this.#copyFiles(lists.large, sparse, true)
    }
    const small = this.#rsync([...sparse, SMALL_FILES_FLAG], true)
    // mirrorFile() needs the folders.
    if (this.#isLocal) await small
    await settleAllThenRethrow(small, large())
  }

  get #isLocal(): boolean {
    return this.#options.source.folderOf !== undefined && this.#options.basis === undefined
  }

  /** Copies the listed files. On one host, large ones are compared directly, and rsync only sets their attributes. */
  async #copyFiles(files: PathList, options: readonly string[], isLive: boolean): Promise<void> {
    const { source, volumeId, into, onBytes, signal } = this.#options
    if (!this.#isLocal) return this.#rsyncList(files, options, isLive)
    const from = source.folderOf?.(volumeId) ?? ''
    await using mirrored = new PathList(`${into}.mirrored`)
    await using others = new PathList(`${into}.others`)
    for await (const names of files.read()) {
      const done = new Set<string>()
      for (const name of names) if (await mirrorFile(from, into, name, signal, onBytes)) done.add(name)
      await mirrored.add([...done])
      await others.add(names.filter(name => !done.has(name)))
    }
    await this.#rsyncList(others, options, isLive)
    await this.#rsyncList(mirrored, ['--size-only', '--inplace'], isLive)
  }

  async #copyIncrementally({ folder, sinceMs, spareSinceMs }: IncrementalBase): Promise<void> {
    const { facts, into } = this.#options
    if (spareSinceMs === undefined) await this.#link(folder)
    await using lists = await this.#survey(queryForChangesSince(sinceMs, spareSinceMs))
    await this.#breakHardLinks(lists.changed)
    const small = async (sizes: readonly string[]): Promise<void> => {
      // The previous copy already has these files. Hard-linking them avoids storing them twice.
      await removeConflictingPaths(into, lists.changedEarlier, 1)
      await this.#rsyncList(lists.changedEarlier, ['--sparse', `--link-dest=${folder}`], true)
      await this.#rsyncList(lists.changed, [...this.#byContent, ...sizes], true)
    }
    if (facts.largeFiles === 0) await small([])
    else
      await settleAllThenRethrow(
        small([SMALL_FILES_FLAG]),
        this.#rsyncList(lists.changed, [...this.#byContent, LARGE_FILES_FLAG], true),
      )
    await this.#syncFolders(lists, true)
  }

  /**
   * Has rsync compare the entries of the folders that differ: finds deletions, renamed folders and attributes. Like
   * plain rsync, misses a file in a renamed folder that has the path, size and mtime of the file that it replaces.
   */
  async #syncFolders({ folder, hardLinked }: SurveyLists, isLive: boolean): Promise<void> {
    const { host, into, signal } = this.#options
    const ours = (this.#digests ??= await folderDigests(host, into, signal))
    const differs = (record: string): boolean =>
      record[0] === SURVEY_RECORD_KINDS.changedFolder || !ours.has(parseFolderDigest(record))
    await using list = new PathList(`${into}.differing`)
    for await (const records of folder.read())
      await list.add(records.filter(differs).map(record => record.slice(1 + DIGEST_LENGTH)))
    if (list.isEmpty) return
    await removeConflictingPaths(into, hardLinked, Infinity)
    // Add all hard-linked files, since rsync preserves a hard link only between paths that it sees in the same run.
    for await (const paths of hardLinked.read()) await list.add(paths)
    // A large file that is being written always differs, and the next pass mirrors it faster.
    await this.#rsyncList(
      list,
      ['--delete', '--sparse', ...(isLive && this.#isLocal ? [SMALL_FILES_FLAG] : [])],
      isLive,
    )
  }

  async #link(basis: string): Promise<void> {
    const { host, into, signal } = this.#options
    const { code, stderr } = await host.kernel.processes.run(['cp', '-al', '-T', basis, into], { signal })
    if (code !== 0) throw transferFailedError(`cannot link the previous copy: ${stderr.toString().split('\n')[0]}`)
  }

  /**
   * Unlinks the listed files that have several hard links: an in-place write would also change the previous copy, or a
   * path that is no longer linked on the source.
   */
  async #breakHardLinks(list: PathList): Promise<void> {
    await removeConflictingPaths(this.#options.into, list, 2)
  }

  /** rsync options to compare files by content. A file that was unlinked is rebuilt from the previous copy. */
  get #byContent(): readonly string[] {
    const { basis } = this.#options
    return ['--ignore-times', '--inplace', '--sparse', ...(basis ? [`--link-dest=${basis.folder}`] : [])]
  }

  async #survey(query: FileScanQuery): Promise<SurveyLists> {
    const { source, volumeId, part, into } = this.#options
    const listOf = (name: string): PathList => new PathList(`${into}.${name}`)
    const paths = {
      changed: listOf('changed'),
      changedEarlier: listOf('earlier'),
      hardLinked: listOf('linked'),
      large: listOf('large'),
    }
    const folder = listOf('folders')
    for await (const all of splitAtNul(await source.survey(volumeId, query))) {
      const records = part === undefined ? all : all.filter(record => part.includes(record))
      const ofKind = (...kinds: string[]): string[] => records.filter(record => kinds.includes(record.charAt(0)))
      await folder.add(ofKind(SURVEY_RECORD_KINDS.folder, SURVEY_RECORD_KINDS.changedFolder))
      for (const [kind, list] of Object.entries(paths))
        await list.add(ofKind(SURVEY_RECORD_KINDS[kind as keyof typeof paths]).map(record => record.slice(1)))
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
    const { host, source, volumeId, facts, part, into, onBytes, signal } = this.#options
    this.#digests = undefined
    const password = createId(host.random)
    const all = [
      ...options,
      ...(part?.filters ?? []).map(rule => `--filter=${rule}`),
      ...(facts.holeBytes > COMPRESS_ABOVE_HOLE_BYTES ? ['--compress', '--compress-level=1'] : []),
    ]
    const connection = await source.rsync(volumeId, password)
    const pull = { connection, clock: host.clock, password, options: all, into, isLive, onBytes }
    await pullWithRsync(host.kernel.processes, pull, signal)
  }
}

/** Waits for all copies to settle before throwing an error, since the caller may delete the target folder next. */
async function settleAllThenRethrow(...copies: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(copies)) if (result.status === 'rejected') throw result.reason
}

// The path lists for rsync are kept in files, so that memory use does not grow with the size of the volume.

/** Chunk size for reading a path list. Small, because processing a chunk blocks the event loop. */
const PATH_LIST_CHUNK_BYTES = 16_384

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
    if (!this.#isEmpty) yield* splitAtNul(createReadStream(this.file, { highWaterMark: PATH_LIST_CHUNK_BYTES }))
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
