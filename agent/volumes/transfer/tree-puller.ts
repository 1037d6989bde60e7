import { createReadStream, createWriteStream, lstatSync, realpathSync, statSync, unlinkSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { createId } from '../../../src/base/ids.ts'
import type { VolumeHost } from '../volume-host.ts'
import { pullWithRsync } from './rsync.ts'
import type { Source, VolumeFacts } from './source.ts'

/** Above this, holes are compressed on the wire: rsync sends them as zeros. */
const COMPRESS_HOLE_BYTES = 256 * 2 ** 20

export interface TreePullerOptions {
  readonly host: Pick<VolumeHost, 'kernel' | 'random'>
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

/** Makes a folder equal to one volume of a source. */
export class TreePuller {
  readonly #options: TreePullerOptions

  constructor(options: TreePullerOptions) {
    this.#options = options
  }

  /** Copies everything that the basis lacks. */
  async first(): Promise<void> {
    const { basis, facts } = this.#options
    if (basis !== undefined) await this.changed(basis.sinceMs, true)
    // Looking for holes costs time, so it is left out where the scan found none.
    await this.#rsync(facts.holeBytes > 0 ? ['--sparse'] : [], true)
  }

  /**
   * Compares by content the files that changed since then, whatever their size and mtime say, and rewrites only the
   * blocks that differ.
   */
  async changed(sinceMs: number, isLive: boolean): Promise<void> {
    const { source, volumeId, into, signal } = this.#options
    const list = `${into}.list`
    try {
      await pipeline(await source.changes(volumeId, sinceMs), createWriteStream(list, { mode: 0o600 }), { signal })
      if (statSync(list).size === 0) return
      await unshare(into, list)
      const options = ['--from0', '--ignore-missing-args', '--ignore-times', '--inplace', '--sparse', '--force']
      await this.#rsync([`--files-from=${list}`, ...options], isLive)
    } finally {
      await rm(list, { force: true })
    }
  }

  /** Compares all entries by size and time: finds deletions, renamed folders, links and attributes. */
  async all(isLive: boolean): Promise<void> {
    await this.#rsync(['--delete', '--sparse'], isLive)
  }

  async #rsync(options: readonly string[], isLive: boolean): Promise<void> {
    const { host, source, volumeId, facts, into, basis, onBytes, signal } = this.#options
    const password = createId(host.random)
    const all = [
      ...options,
      ...(basis === undefined ? [] : [`--link-dest=${basis.folder}`]),
      ...(facts.holeBytes > COMPRESS_HOLE_BYTES ? ['--compress', '--compress-level=1'] : []),
    ]
    const connection = await source.rsync(volumeId, password)
    await pullWithRsync(host.kernel.processes, { connection, password, options: all, into, isLive, onBytes }, signal)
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
