import { dirname } from 'node:path'
import type { IndexedFile } from '../../../src/api/engine/build-request.ts'
import type { ClientFile, KnownList } from '../../../src/api/engine/client-folders.ts'
import { FILE_SYNC_RPC } from '../../../src/api/buildkit/methods.ts'
import { isRegularMode, permissionsOfMode, typeOfMode } from '../buildkit/session/go-file-mode.ts'

const TYPE_BITS = {
  directory: 0o40000,
  file: 0o100000,
  symlink: 0o120000,
  fifo: 0o10000,
  character: 0o20000,
  block: 0o60000,
}
/** Before each message: its length, and whether the file is a hard link. */
const HEAD_BYTES = 5
const DIGEST_BYTES = 32
const NO_DIGEST = Buffer.alloc(DIGEST_BYTES)

export interface ListedFile extends IndexedFile {
  readonly stat: ClientFile
}

/** A file of a list, and the range of its bytes. */
interface Entry {
  readonly stat: ClientFile
  readonly at: number
  readonly end: number
}

/** A file that has changed, or is new. */
interface ChangedFile {
  readonly message: Uint8Array
  readonly stat: ClientFile
  digest: Uint8Array
}

/**
 * A client's list of files: for each the message in which it was told, and the SHA-256 of its contents. Clients send an
 * unchanged file in the same bytes, so that most of a list is compared without being read.
 */
export class FileList {
  readonly bytes: Buffer
  /** Decoded at the first use. */
  #files: readonly (ListedFile & Entry)[] | undefined

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  [Symbol.iterator](): Iterator<ListedFile & Entry> {
    return (this.#files ??= [...this.#decode()]).values()
  }

  /** @param at where an entry begins */
  entryAt(at: number): Omit<Entry, 'stat'> & { readonly stat: ClientFile | undefined } {
    const digestAt = at + HEAD_BYTES + this.bytes.readUInt32LE(at)
    const { stat } = FILE_SYNC_RPC.diffCopy.decodeResponse(this.bytes.subarray(at + HEAD_BYTES, digestAt))
    return { stat, at, end: digestAt + DIGEST_BYTES }
  }

  *#decode(): Iterable<ListedFile & Entry> {
    const digests = new Map<string, string>()
    for (let at = 0; at < this.bytes.length;) {
      const { stat, end } = this.entryAt(at)
      const type = stat === undefined ? undefined : typeOfMode(stat.mode)
      if (stat !== undefined && type !== undefined) {
        const own = type === 'file' && stat.linkName === '' ? this.bytes.toString('hex', end - DIGEST_BYTES, end) : ''
        if (own !== '') digests.set(stat.path, own)
        const content =
          type === 'file'
            ? own || (digests.get(stat.linkName) ?? '')
            : type === 'directory'
              ? ''
              : type === 'symlink'
                ? stat.linkName
                : `${numberOf(stat)}`
        yield { stat, mode: modeOf(stat, type), content, at, end }
      }
      at = end
    }
  }

  /** Sum of the sizes of all files. */
  fileBytes(): number {
    let sum = 0
    for (const { stat } of this) if (isRegularMode(stat.mode)) sum += stat.size
    return sum
  }
}

/**
 * Files that a folder still has and its list no longer. What was in a directory that is gone, or something else now,
 * went with it: its path may lead elsewhere.
 */
export function* removedFiles(before: FileList, after: FileList): Iterable<string> {
  const isDirectory = new Map([...after].map(({ stat }) => [stat.path, typeOfMode(stat.mode) === 'directory']))
  const isInside = (path: string): boolean => {
    const above = dirname(path)
    return above === '.' || (isDirectory.get(above) === true && isInside(above))
  }
  for (const { stat } of before) if (!isDirectory.has(stat.path) && isInside(stat.path)) yield stat.path
}

/** Compares the list that a client sends with the one before. */
export class FileListUpdate implements KnownList {
  readonly #before: FileList
  /** Where the next file of the list before is expected. */
  #at = 0
  /** Parts of the new list: ranges of the one before, and changed files. */
  readonly #parts: ({ readonly start: number; end: number } | ChangedFile)[] = []
  readonly #changed = new Map<string, ChangedFile>()
  #byPath: ReadonlyMap<string, Entry> | undefined

  constructor(before: FileList) {
    this.#before = before
  }

  isNext(message: Uint8Array): boolean {
    const { bytes } = this.#before
    const at = this.#at
    if (at >= bytes.length || bytes.readUInt32LE(at) !== message.length) return false
    const start = at + HEAD_BYTES
    const end = start + message.length
    if (bytes.compare(message, 0, message.length, start, end) !== 0) return false
    // A hard link is known only if the first file of its name is.
    if (bytes[start - 1] === 1 && this.#changed.size > 0) return false
    this.#keep(at, end + DIGEST_BYTES)
    return true
  }

  has(stat: ClientFile, message: Uint8Array): boolean {
    const known = this.#find(stat.path)
    if (known !== undefined && isSame(known.stat, stat) && !this.#changed.has(stat.linkName)) {
      this.#keep(known.at, known.end)
      return true
    }
    if (known !== undefined) this.#at = known.end
    // A copy, since the message is part of a larger buffer.
    const changed = { message: Buffer.from(message), stat, digest: NO_DIGEST }
    this.#changed.set(stat.path, changed)
    this.#parts.push(changed)
    return false
  }

  /** By path. */
  get changed(): ReadonlyMap<string, { readonly stat: ClientFile }> {
    return this.#changed
  }

  setDigest(path: string, digest: Uint8Array): void {
    const changed = this.#changed.get(path)
    if (changed !== undefined) changed.digest = digest
  }

  /** The new list; the one before when nothing has changed. */
  finish(): FileList {
    const [first] = this.#parts
    const { bytes } = this.#before
    if (this.#parts.length === 0 && bytes.length === 0) return this.#before
    if (this.#parts.length === 1 && first !== undefined && 'start' in first)
      if (first.start === 0 && first.end === bytes.length) return this.#before
    return new FileList(
      Buffer.concat(
        this.#parts.flatMap(part => {
          if ('start' in part) return [bytes.subarray(part.start, part.end)]
          const head = Buffer.alloc(HEAD_BYTES)
          head.writeUInt32LE(part.message.length)
          head[HEAD_BYTES - 1] = isHardLink(part.stat) ? 1 : 0
          return [head, part.message, part.digest]
        }),
      ),
    )
  }

  /** Whether the new list has the paths of the one before in their order, so that no file was removed. */
  get hasSamePaths(): boolean {
    return this.#byPath === undefined && this.#at === this.#before.bytes.length
  }

  /** An edited file is the next one; only for others the whole list is decoded. */
  #find(path: string): Entry | undefined {
    if (this.#byPath === undefined && this.#at < this.#before.bytes.length) {
      const { stat, at, end } = this.#before.entryAt(this.#at)
      if (stat?.path === path && typeOfMode(stat.mode) !== undefined) return { stat, at, end }
    }
    this.#byPath ??= new Map([...this.#before].map(file => [file.stat.path, file]))
    return this.#byPath.get(path)
  }

  #keep(start: number, end: number): void {
    const last = this.#parts.at(-1)
    if (last !== undefined && 'start' in last && last.end === start) last.end = end
    else this.#parts.push({ start, end })
    this.#at = end
  }
}

export function isHardLink({ mode, linkName }: ClientFile): boolean {
  return isRegularMode(mode) && linkName !== ''
}

/** Owners do not count: all files of a context are root's. */
function isSame(known: ClientFile, stat: ClientFile): boolean {
  return (
    known.mode === stat.mode &&
    (known.size === stat.size || !isRegularMode(stat.mode)) &&
    known.modifiedNanos === stat.modifiedNanos &&
    known.linkName === stat.linkName &&
    numberOf(known) === numberOf(stat)
  )
}

function modeOf({ mode }: ClientFile, type: keyof typeof TYPE_BITS): number {
  return TYPE_BITS[type] | (type === 'symlink' ? 0o777 : permissionsOfMode(mode))
}

/** dev_t of Linux, as lstat(2) gives it. */
function numberOf({ deviceMajor, deviceMinor }: ClientFile): number {
  return ((deviceMinor & 0xfff00) << 12) | (deviceMajor << 8) | (deviceMinor & 0xff)
}
