import { createReadStream, lstatSync, readFileSync, type BigIntStats } from 'node:fs'
import { ShoalError } from '../../../src/base/errors.ts'
import { bytesOfName, linkTextOf, namesIn, pathOf } from '../../engine/files/file-name.ts'
import type { TarMember } from '../../engine/files/tar-header.ts'
import { deviceNumbers } from '../../engine/runtime/host-devices.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import type { FileType } from '../buildkit/session/go-file-mode.ts'
import type { TimeSlicer } from '../copy/time-slicer.ts'

const READ_BYTES = 1 << 18

/** A file of a build's result. Names of directories end without a slash. */
export interface ExportedFile extends TarMember {
  readonly type: FileType
  /** The file's path on this host. */
  readonly source: string
  /** For a hard link, the name under which the file was first exported. */
  readonly firstName: string | undefined
}

export interface FilesOptions {
  readonly mounts: Pick<KernelMounts, 'attributes'>
  /** The time of all files, in seconds; undefined keeps theirs. */
  readonly epoch: number | undefined
  readonly slicer: TimeSlicer
}

/**
 * Walks several folders as one merged tree: a directory before its files, names in byte order. The folders must not
 * change meanwhile.
 * @param prefix prepended to all names, including its slash
 * @throws `bad-parameter` (invalid-argument) when several folders have the same file
 */
export function filesOf(roots: readonly string[], prefix: string, options: FilesOptions): AsyncIterable<ExportedFile> {
  return filesBelow(roots, prefix, options, new Map())
}

/** @param seen maps the inodes of hard-linked files to their first names */
async function* filesBelow(
  folders: readonly string[],
  prefix: string,
  options: FilesOptions,
  seen: Map<string, string>,
): AsyncIterable<ExportedFile> {
  for (const [entryName, sources] of await entriesOf(folders)) {
    const name = `${prefix}${entryName}`
    if (options.slicer.isOver()) await options.slicer.next()
    const stats = sources.map(path => lstatSync(pathOf(path), { bigint: true }))
    if (sources.length > 1 && !stats.every(each => each.isDirectory()))
      throw new ShoalError(
        'invalid-argument',
        'bad-parameter',
        `cannot overwrite ${name} of one platform with that of another when split option is disabled`,
      )
    const [source, stat] = [sources[0] as string, stats[0] as BigIntStats]
    const type = typeOf(stat)
    if (type === undefined) continue
    const inode = type !== 'directory' && type !== 'symlink' && stat.nlink > 1 ? `${stat.dev} ${stat.ino}` : undefined
    const firstName = inode === undefined ? undefined : seen.get(inode)
    if (inode !== undefined && firstName === undefined) seen.set(inode, name)
    yield {
      name,
      type,
      source,
      firstName,
      mode: Number(stat.mode) & 0o7777,
      uid: Number(stat.uid),
      gid: Number(stat.gid),
      size: type === 'file' && firstName === undefined ? Number(stat.size) : 0,
      // Layers keep whole seconds.
      mtimeSeconds: options.epoch ?? Math.floor(Number(stat.mtimeMs) / 1000),
      linkName: type === 'symlink' ? await linkTextOf(source) : '',
      device: deviceNumbers(Number(stat.rdev)),
      attributes: options.mounts.attributes(pathOf(source)),
    }
    if (type === 'directory') yield* filesBelow(sources, `${name}/`, options, seen)
  }
}

/** Names in byte order, each with its path in the folders that have it. */
async function entriesOf(folders: readonly string[]): Promise<Iterable<readonly [string, readonly string[]]>> {
  const entries = new Map<string, string[]>()
  for (const folder of folders)
    for (const name of await namesIn(folder)) entries.set(name, [...(entries.get(name) ?? []), `${folder}/${name}`])
  return folders.length === 1 ? entries : [...entries].sort(([a], [b]) => bytesOfName(a).compare(bytesOfName(b)))
}

/** Reads a small file synchronously, and streams a large one. */
export function contentsOf({ source, size }: Pick<ExportedFile, 'source' | 'size'>): Buffer[] | AsyncIterable<Buffer> {
  if (size <= READ_BYTES) return size === 0 ? [] : [readFileSync(pathOf(source))]
  // Open lazily, so that a file that is never read leaks no descriptor.
  return { [Symbol.asyncIterator]: () => createReadStream(pathOf(source), { highWaterMark: READ_BYTES }).iterator() }
}

/** Undefined for a socket. */
function typeOf(stat: BigIntStats): FileType | undefined {
  if (stat.isFile()) return 'file'
  if (stat.isDirectory()) return 'directory'
  if (stat.isSymbolicLink()) return 'symlink'
  if (stat.isFIFO()) return 'fifo'
  return stat.isCharacterDevice() ? 'character' : stat.isBlockDevice() ? 'block' : undefined
}
