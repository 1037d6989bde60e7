import { createId } from '../../../../base/ids.ts'
import type { VolumeHost } from '../volume-host.ts'
import { clearWay, PathList } from './path-lists.ts'
import { pullWithRsync } from './rsync.ts'
import { LARGE_FILE_BYTES, transferFailed, type Source, type SurveyQuery, type VolumeFacts } from './source.ts'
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

export interface TreePullerOptions {
  readonly host: Pick<VolumeHost, 'kernel' | 'monitorPath' | 'random' | 'clock'>
  readonly source: Pick<Source, 'survey' | 'rsync'>
  readonly volumeId: string
  readonly facts: Omit<VolumeFacts, 'labels'>
  /** The folder to fill, which nothing else writes to. */
  readonly into: string
  readonly basis?: Basis | undefined
  readonly onBytes: (count: number) => void
  readonly signal: AbortSignal
}

/** The records of a survey by kind. Those of folders are whole, the others are paths. */
type Lists = Readonly<Record<'changed' | 'changedEarlier' | 'hardLinked' | 'large' | 'folder', PathList>> &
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
    await (basis === undefined ? this.#copyAll() : this.#buildOn(basis))
  }

  /**
   * Copies what changed since then. Files with a newer ctime are compared by content, whatever their size and mtime
   * say, and only the blocks that differ are rewritten.
   * @param isLive the source's files may change meanwhile
   */
  async changes(sinceMs: number, isLive: boolean): Promise<void> {
    await using lists = await this.#survey(changesSince(sinceMs))
    await this.#unshare(lists.changed)
    await this.#listed(lists.changed, this.#byContent, isLive)
    await this.#alignFolders(lists, isLive)
  }

  async #copyAll(): Promise<void> {
    const { facts } = this.#options
    // Looking for holes costs time, so it is left out where the scan found none.
    const sparse = facts.holeBytes > 0 ? ['--sparse'] : []
    if (facts.largeFiles === 0) return this.#rsync(sparse, true)
    const large = async (): Promise<void> => {
      await using lists = await this.#survey(queryOf(RECORD.large))
      await this.#listed(lists.large, sparse, true)
    }
    await sideBySide(this.#rsync([...sparse, SMALL_FILES], true), large())
  }

  async #buildOn({ folder, sinceMs, spareSinceMs }: Basis): Promise<void> {
    const { facts, into } = this.#options
    if (spareSinceMs === undefined) await this.#link(folder)
    await using lists = await this.#survey(changesSince(sinceMs, spareSinceMs))
    await this.#unshare(lists.changed)
    const small = async (sizes: readonly string[]): Promise<void> => {
      // The basis has these already. Linking them keeps the two trees from storing them twice.
      await clearWay(into, lists.changedEarlier, 1)
      await this.#listed(lists.changedEarlier, ['--sparse', `--link-dest=${folder}`], true)
      await this.#listed(lists.changed, [...this.#byContent, ...sizes], true)
    }
    if (facts.largeFiles === 0) await small([])
    else await sideBySide(small([SMALL_FILES]), this.#listed(lists.changed, [...this.#byContent, LARGE_FILES], true))
    await this.#alignFolders(lists, true)
  }

  /** Has rsync compare the entries of the folders that differ: finds deletions, renamed folders and attributes. */
  async #alignFolders({ folder, hardLinked }: Lists, isLive: boolean): Promise<void> {
    const { host, into, signal } = this.#options
    const ours = (this.#digests ??= await folderDigests(host, into, signal))
    const differs = (record: string): boolean => record[0] === RECORD.changedFolder || !ours.has(digestOf(record))
    await using list = new PathList(`${into}.differing`)
    for await (const records of folder.read())
      await list.add(records.filter(differs).map(record => record.slice(1 + DIGEST_LENGTH)))
    if (list.isEmpty) return
    await clearWay(into, hardLinked, Infinity)
    // rsync links only names that it sees in one run.
    for await (const paths of hardLinked.read()) await list.add(paths)
    await this.#listed(list, ['--delete', '--sparse'], isLive)
  }

  async #link(basis: string): Promise<void> {
    const { host, into, signal } = this.#options
    const { code, stderr } = await host.kernel.processes.run(['cp', '-al', '-T', basis, into], { signal })
    if (code !== 0) throw transferFailed(`cannot link the previous copy: ${stderr.toString().split('\n')[0]}`)
  }

  /** Deletes files that have other names too: a write in place would change the basis, or a former hard link. */
  async #unshare(list: PathList): Promise<void> {
    await clearWay(this.#options.into, list, 2)
  }

  /** A file that was unshared is rebuilt from its version in the basis. */
  get #byContent(): readonly string[] {
    const { basis } = this.#options
    return ['--ignore-times', '--inplace', '--sparse', ...(basis ? [`--link-dest=${basis.folder}`] : [])]
  }

  async #survey(query: SurveyQuery): Promise<Lists> {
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

  async #listed(list: PathList, options: readonly string[], isLive: boolean): Promise<void> {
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
async function sideBySide(...lanes: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(lanes)) if (result.status === 'rejected') throw result.reason
}
