import { closeSync, constants, lstatSync, openSync, readdirSync, readlinkSync, readSync, type Stats } from 'node:fs'
import type { ClientFile } from '../../../api/generated/buildkit/client.ts'
import type { Draft } from '../../../api/codec/codec.ts'
import type { ExtendedAttributes } from '../../../platform/files/extended-attributes.ts'
import { errnoOf } from '../../file-error.ts'
import { linuxMode, withSlashes } from '../../local-files.ts'
import { bytePathOf, goModeOf, fsPathOf, textOfPath, type BytePath } from './file-packets.ts'
import { followPaths } from './follow-paths.ts'
import { PathPatterns, type Match } from './path-patterns.ts'

const CHUNK_BYTES = 256 * 1024
const NANOS_PER_MS = 1e6

/** Which files of a folder a daemon asks for. */
export interface Selection {
  readonly includes: readonly string[]
  readonly excludes: readonly string[]
  /** More paths to include, together with the symlinks along them and the links' targets. */
  readonly follows: readonly string[]
}

export interface ListedFile {
  /** The file's metadata, without an owner: root owns everything in a build context. */
  readonly stat: Draft<ClientFile>
  /** Reads a regular file in chunks. The buffer is reused, so a chunk is valid only until the next one is read. */
  readonly read: (() => Iterable<Uint8Array>) | undefined
}

/** Lists files in byte order, each folder before its contents. Undefined stands for an entry that is left out. */
export type OfferedFolder = (selection: Selection) => Iterable<ListedFile | undefined>

/** Offers in-memory files. Each build gives them a new mtime, because daemons detect changes by size and mtime. */
export function offerFiles(files: ReadonlyMap<string, Uint8Array>, nowMs: number): OfferedFolder {
  return ({ includes, excludes, follows }) => {
    const [wanted, unwanted] = [new PathPatterns([...includes, ...follows]), new PathPatterns(excludes)]
    return [...files]
      .filter(([name]) => wanted.isEmpty || follows.includes(name) || wanted.match(name, undefined).isMatched)
      .filter(([name]) => !unwanted.match(name, undefined).isMatched)
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([name, data]) => ({
        stat: { path: Buffer.from(name), mode: 0o644, size: data.length, modifiedNanos: nowMs * NANOS_PER_MS },
        read: () => (data.length === 0 ? [] : [data]),
      }))
  }
}

/** A folder of this host. No link is followed, so nothing outside of it is listed or read. */
export function offerFolder(folder: string, attributes: ExtendedAttributes): OfferedFolder {
  const root = bytePathOf(folder)
  return ({ includes, excludes, follows }) => {
    const included = [...includes, ...(follows.length === 0 ? [] : (followPaths(root, follows) ?? []))]
    // As with docker, an ignore file on Windows may have backslashes between folders.
    const excluded = excludes.map(pattern => withSlashes(pattern).replace(/^(!?)\/(?=.)/, '$1'))
    return new Listing(root, new PathPatterns(included), new PathPatterns(excluded), attributes).walk('', {})
  }
}

/** Walks a folder synchronously: a thread pool round trip per file would cost several times the call itself. */
class Listing {
  readonly #root: BytePath
  readonly #includes: PathPatterns
  readonly #excludes: PathPatterns
  readonly #attributes: ExtendedAttributes
  /** Unselected ancestors of the current entry. They are listed as soon as something inside them is. */
  readonly #unlistedAncestors: BytePath[] = []
  /** The first listed path of each file with hard links, by device and inode. */
  readonly #firstNames = new Map<string, BytePath>()

  constructor(root: BytePath, includes: PathPatterns, excludes: PathPatterns, attributes: ExtendedAttributes) {
    this.#root = root
    this.#includes = includes
    this.#excludes = excludes
    this.#attributes = attributes
  }

  *walk(
    folder: BytePath,
    parentMatches: { readonly included?: Match; readonly excluded?: Match; readonly isLeftOut?: boolean },
  ): Iterable<ListedFile | undefined> {
    for (const name of this.#namesIn(folder, parentMatches.isLeftOut === true)) {
      const path = folder === '' ? name : `${folder}/${name}`
      const text = textOfPath(path)
      const included = this.#includes.match(text, parentMatches.included)
      const excluded = this.#excludes.match(text, parentMatches.excluded)
      const isIncluded = included.isMatched || this.#includes.isEmpty
      const isLeftOut = !isIncluded || excluded.isMatched
      const isPruned =
        (!isIncluded && !this.#includes.mayDifferBelow(text, included)) ||
        (excluded.isMatched && !this.#excludes.mayDifferBelow(text, excluded))
      const stats = isPruned ? undefined : this.#statOf(path, isLeftOut)
      if (stats === undefined || isLeftOut) yield undefined
      else {
        for (const parent of this.#unlistedAncestors.splice(0))
          yield this.#toListedFile(parent, lstatSync(this.#fsPath(parent)))
        yield this.#toListedFile(path, stats)
      }
      if (stats?.isDirectory() !== true) continue
      if (isLeftOut) this.#unlistedAncestors.push(path)
      yield* this.walk(path, { included, excluded, isLeftOut })
      if (this.#unlistedAncestors.at(-1) === path) this.#unlistedAncestors.pop()
    }
  }

  #fsPath(path: BytePath): string | Buffer {
    return fsPathOf(this.#root, path)
  }

  #namesIn(folder: BytePath, isLeftOut: boolean): readonly BytePath[] {
    return unlessGone(() => readdirSync(this.#fsPath(folder), 'latin1').sort(), isLeftOut) ?? []
  }

  #statOf(path: BytePath, isLeftOut: boolean): Stats | undefined {
    return unlessGone(() => lstatSync(this.#fsPath(path)), isLeftOut)
  }

  #toListedFile(path: BytePath, stats: Stats): ListedFile {
    const place = this.#fsPath(path)
    const linkName = stats.isSymbolicLink()
      ? Buffer.from(withSlashes(readlinkSync(place, 'latin1')), 'latin1')
      : this.#hardLinkTarget(path, stats)
    const stat = {
      path: Buffer.from(path, 'latin1'),
      mode: goModeOf(linuxMode(stats.mode)),
      size: stats.isDirectory() ? 0 : stats.size,
      modifiedNanos: Math.round(stats.mtimeMs * NANOS_PER_MS),
      linkName,
      deviceMajor: (stats.rdev >>> 8) & 0xfff,
      deviceMinor: (stats.rdev & 0xff) | ((stats.rdev >>> 12) & 0xfff00),
      xattrs: this.#attributes.read(place),
    }
    return { stat, read: stats.isFile() ? () => contentsOf(place) : stats.isSocket() ? () => [] : undefined }
  }

  #hardLinkTarget(path: BytePath, stats: Stats): Buffer | undefined {
    if (stats.nlink < 2 || stats.isDirectory()) return undefined
    // Inode numbers can exceed JavaScript's safe integers.
    const { dev, ino } = lstatSync(this.#fsPath(path), { bigint: true })
    const first = this.#firstNames.get(`${dev} ${ino}`)
    if (first === undefined) this.#firstNames.set(`${dev} ${ino}`, path)
    return first === undefined ? undefined : Buffer.from(first, 'latin1')
  }
}

/**
 * Returns undefined if the file has vanished during the listing, or if it is unreadable but left out of the context
 * anyway.
 */
function unlessGone<T>(read: () => T, isLeftOut: boolean): T | undefined {
  try {
    return read()
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', ...(isLeftOut ? ['EACCES', 'EPERM'] : [])].includes(errnoOf(error))) return undefined
    throw error
  }
}

const CHUNK = Buffer.allocUnsafeSlow(CHUNK_BYTES)

function* contentsOf(place: string | Buffer): Iterable<Uint8Array> {
  // The file may have been replaced by a link or a pipe since it was listed.
  const file = openSync(place, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    for (let bytes = readSync(file, CHUNK); bytes > 0; bytes = readSync(file, CHUNK)) yield CHUNK.subarray(0, bytes)
  } finally {
    closeSync(file)
  }
}
