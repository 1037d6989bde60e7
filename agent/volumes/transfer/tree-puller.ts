import { createReadStream, createWriteStream, lstatSync, realpathSync, statSync, unlinkSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { createId } from '../../../src/base/ids.ts'
import type { VolumeHost } from '../volume-host.ts'
import { pullWithRsync } from './rsync.ts'
import { LARGE_FILE_BYTES, transferFailed, type Source, type VolumeFacts } from './source.ts'

/** Above this, holes are compressed on the wire: rsync sends them as zeros. */
const COMPRESS_HOLE_BYTES = 256 * 2 ** 20

export interface TreePullerOptions {
  readonly host: Pick<VolumeHost, 'kernel' | 'random' | 'clock'>
  readonly source: Source
  readonly volumeId: string
  readonly facts: VolumeFacts
  /** The folder to fill, which nothing else writes to. */
  readonly into: string
  /** An earlier copy: unchanged files become hard links to it, and it stays as it is. */
  readonly basis?: { readonly folder: string; readonly sinceMs: number } | undefined
  readonly onBytes: (count: number) => void
  readonly signal: AbortSignal
}

/** A file with paths, each ended by a NUL. Disposal deletes it. */
interface PathList extends AsyncDisposable {
  readonly file: string
}

/** Makes a folder equal to one volume of a source. */
export class TreePuller {
  readonly #options: TreePullerOptions

  constructor(options: TreePullerOptions) {
    this.#options = options
  }

  /** Copies everything that the basis lacks, large and small files side by side. */
  async first(): Promise<void> {
    const { source, volumeId, basis, facts } = this.#options
    // Looking for holes costs time, so it is left out where the scan found none.
    const sparse = facts.holeBytes > 0 ? ['--sparse'] : []
    if (basis !== undefined) await this.#link(basis.folder)
    await using changes = basis && (await this.#fetch(source.changes(volumeId, basis.sinceMs), 'changes'))
    if (changes !== undefined) await unshare(this.#options.into, changes.file)
    const small = async (sizes: readonly string[]): Promise<void> => {
      await this.#listed(changes, [...this.#byContent, ...sizes], true)
      await this.#rsync([...sparse, ...sizes, ...(basis ? ['--delete'] : [])], true)
    }
    const large = async (): Promise<void> => {
      await this.#listed(changes, [...this.#byContent, `--min-size=${LARGE_FILE_BYTES}`], true)
      await using list = await this.#fetch(source.largeFiles(volumeId), 'large')
      await this.#listed(list, sparse, true)
    }
    const lanes = facts.largeFiles === 0 ? [small([])] : [small([`--max-size=${LARGE_FILE_BYTES - 1}`]), large()]
    for (const result of await Promise.allSettled(lanes)) if (result.status === 'rejected') throw result.reason
  }

  /**
   * Compares by content the files that changed since then, whatever their size and mtime say, and rewrites only the
   * blocks that differ.
   */
  async changed(sinceMs: number, isLive: boolean): Promise<void> {
    const { source, volumeId, into } = this.#options
    await using changes = await this.#fetch(source.changes(volumeId, sinceMs), 'changes')
    await unshare(into, changes.file)
    await this.#listed(changes, this.#byContent, isLive)
  }

  /** Compares all entries by size and time: finds deletions, renamed folders, links and attributes. */
  async all(isLive: boolean): Promise<void> {
    await this.#rsync(['--delete', '--sparse'], isLive)
  }

  async #link(basis: string): Promise<void> {
    const { host, into, signal } = this.#options
    const { code, stderr } = await host.kernel.processes.run(['cp', '-al', '-T', basis, into], { signal })
    if (code !== 0) throw transferFailed(`cannot link the previous copy: ${stderr.toString().split('\n')[0]}`)
  }

  /** A file that was unshared is rebuilt from its version in the basis. */
  get #byContent(): readonly string[] {
    const { basis } = this.#options
    return ['--ignore-times', '--inplace', '--sparse', ...(basis ? [`--link-dest=${basis.folder}`] : [])]
  }

  async #fetch(paths: Promise<AsyncIterable<Uint8Array>>, name: string): Promise<PathList> {
    const { into, signal } = this.#options
    const file = `${into}.${name}`
    await pipeline(await paths, createWriteStream(file, { mode: 0o600 }), { signal })
    return { file, [Symbol.asyncDispose]: () => rm(file, { force: true }) }
  }

  async #listed(list: PathList | undefined, options: readonly string[], isLive: boolean): Promise<void> {
    if (list === undefined || statSync(list.file).size === 0) return
    await this.#rsync([`--files-from=${list.file}`, '--from0', '--ignore-missing-args', '--force', ...options], isLive)
  }

  async #rsync(options: readonly string[], isLive: boolean): Promise<void> {
    const { host, source, volumeId, facts, into, onBytes, signal } = this.#options
    const password = createId(host.random)
    const all = [...options, ...(facts.holeBytes > COMPRESS_HOLE_BYTES ? ['--compress', '--compress-level=1'] : [])]
    const connection = await source.rsync(volumeId, password)
    const pull = { connection, clock: host.clock, password, options: all, into, isLive, onBytes }
    await pullWithRsync(host.kernel.processes, pull, signal)
  }
}

/**
 * Deletes the listed files that have other names too: a write in place would change the basis, or a former hard link.
 */
async function unshare(folder: string, list: string): Promise<void> {
  // Names are bytes, which latin1 keeps as they are.
  const root = realpathSync.native(folder, 'latin1')
  const bytesOf = (path: string): Buffer => Buffer.from(path, 'latin1')
  let rest = ''
  for await (const chunk of createReadStream(list, { encoding: 'latin1', highWaterMark: 16_384 })) {
    const names = (rest + (chunk as string)).split('\0')
    rest = names.pop() ?? ''
    for (const name of names) {
      const path = `${root}/${name.replace(/^\.\//, '')}`
      const stats = lstatQuietly(bytesOf(path))
      // The path must not lead through a symbolic link or "..", which may point out of the tree.
      if (stats?.isFile() === true && stats.nlink > 1 && realpathSync.native(bytesOf(path), 'latin1') === path)
        unlinkSync(bytesOf(path))
    }
  }
}

function lstatQuietly(path: Buffer): ReturnType<typeof lstatSync> {
  try {
    return lstatSync(path, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}
