import { constants } from 'node:fs'
import { link, lchown, lutimes, mkdir, open, symlink, utimes, type FileHandle } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createTarParser } from '../../../src/system/tar.ts'
import { writeAll } from '../../disk/durable-file.ts'
import { toHost, type Owner } from '../../kernel/id-mapping.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import type { ConfinedRoot, PinnedFile } from './confined-root.ts'
import { nameOf, pathOf } from './file-name.ts'
import { makeRoom, type ReadHeader } from './make-room.ts'
import { OpenFolders } from './open-folders.ts'
import { KEPT_ATTRIBUTE } from './pack-tree.ts'
import { refusal, unpackError } from './unpack-errors.ts'

const S_IFCHR = 0o020000
const S_IFBLK = 0o060000
const S_IFIFO = 0o010000
/** Flags for creating a file; an existing one is never opened. */
const CREATE = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW

/** Files up to this size are buffered in memory. */
const SMALL_BYTES = 256 * 1024
/**
 * Limit on concurrent writes. libuv has four threads for all file access of the daemon; one stays free in case a
 * network volume hangs.
 */
const AT_ONCE_MAX = 3
const LATE_MAX = 16

export interface UnpackOptions {
  readonly root: ConfinedRoot
  readonly mounts: Pick<KernelMounts, 'setAttribute' | 'makeNode'>
  /** Refuses to replace a directory by another kind of file, and vice versa. */
  readonly noOverwriteDirNonDir: boolean
  /** Owner of all entries, instead of those in the tar. Directories that it only implies belong to root. */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined
}

/**
 * Unpacks a tar into a directory of a confined root. Links of the tree resolve inside the root, also those that the tar
 * or another process creates meanwhile.
 * @throws `malformed-archive`, `path-outside`, `file-in-the-way` (all invalid-argument), `read-only-mount`
 */
export async function unpackTar(
  tar: AsyncIterable<Uint8Array>,
  directory: PinnedFile,
  options: UnpackOptions,
): Promise<void> {
  // Latin-1 maps each byte to one character; nameOf() decodes the names.
  const parser = createTarParser('latin1')
  const feeding = pipeline(Readable.from(tar, { objectMode: false }), parser)
  // Awaited below, after the parser's error.
  feeding.catch(() => undefined)
  await using unpacker = new Unpacker(directory.parts, options)
  try {
    for await (const entry of parser) {
      await unpacker.take(withNames(entry.header), entry as AsyncIterable<Uint8Array>)
      entry.resume()
    }
    await feeding
    await unpacker.finish()
  } catch (error) {
    throw unpackError(error)
  }
}

class Unpacker implements AsyncDisposable {
  readonly #base: readonly string[]
  readonly #options: UnpackOptions
  readonly #folders: OpenFolders
  /** Modification times of directories, set after the last write into them. */
  readonly #times: { readonly parts: readonly string[]; readonly mtime: Date }[] = []
  /** Small files being written, by path. */
  readonly #going = new Map<string, Promise<void>>()
  /** Small files whose path was taken. They replace the other file after all pending writes. */
  readonly #late: SmallFile[] = []
  #failure: { readonly reason: unknown } | undefined
  #isStale = false

  constructor(base: readonly string[], options: UnpackOptions) {
    this.#base = base
    this.#options = options
    this.#folders = new OpenFolders(options.root)
  }

  async take(header: ReadHeader, body: AsyncIterable<Uint8Array>): Promise<void> {
    const parts = partsOf(header.name)
    const name = parts.at(-1)
    if (name === undefined) return
    const isSmall = isFile(header) && header.size <= SMALL_BYTES
    if (!isSmall || this.#isInTheWay(parts)) await this.#settle()
    const parent = await this.#directory(parts.slice(0, -1))
    if (!parent.writable) throw refusal('read-only', '')
    if (isSmall) return this.#begin({ parent, name, header, path: parts.join('/'), bytes: await bytesOf(body) })
    await this.#make(parent, name, header, body)
  }

  async finish(): Promise<void> {
    await this.#settle()
    for (const { parts, mtime } of this.#times.reverse()) {
      await this.#tidyFolders()
      try {
        const parent = await this.#folders.find(parts.slice(0, -1))
        await using directory = await this.#options.root.child(parent, parts.at(-1) ?? '')
        if (directory.stat.isDirectory()) await utimes(directory.path, mtime, mtime)
      } catch (error) {
        // A later entry has replaced it.
        if (!['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#going.values())
    await this.#folders[Symbol.asyncDispose]()
  }

  /** Whether a pending small file has this path or a parent of it. */
  #isInTheWay(parts: readonly string[]): boolean {
    if (this.#going.size === 0 && this.#late.length === 0) return false
    const paths = parts.map((_, at) => parts.slice(0, at + 1).join('/'))
    return paths.some(path => this.#going.has(path) || this.#late.some(file => file.path === path))
  }

  /** Begins to write a small file. Several are written at once, because most of the time is latency of system calls. */
  async #begin(file: SmallFile): Promise<void> {
    while (this.#going.size >= AT_ONCE_MAX) await Promise.race(this.#going.values())
    if (this.#failure !== undefined || this.#late.length >= LATE_MAX) await this.#settle()
    const going = this.#writeNew(file)
      .catch((reason: unknown) => {
        if ((reason as NodeJS.ErrnoException).code === 'EEXIST') this.#late.push(file)
        else this.#failure ??= { reason }
      })
      .finally(() => this.#going.delete(file.path))
    this.#going.set(file.path, going)
  }

  /** Waits for all pending files. */
  async #settle(): Promise<void> {
    await Promise.all(this.#going.values())
    if (this.#failure !== undefined) throw this.#failure.reason
    for (const file of this.#late.splice(0)) {
      await this.#makeRoom(file.parent, file.name, file.header)
      await this.#writeNew(file)
    }
  }

  async #writeNew({ parent, name, header, bytes }: SmallFile): Promise<void> {
    await this.#writeFile(parent, name, header, [bytes])
  }

  async #writeFile(
    parent: PinnedFile,
    name: string,
    header: ReadHeader,
    body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<void> {
    const { uid, gid } = this.#owner(parent, header)
    const { mtime } = header
    await withHandle(pathOf(`${parent.path}/${name}`), CREATE, async handle => {
      for await (const chunk of body) await writeAll(handle, chunk)
      await handle.chown(uid, gid)
      await handle.chmod(header.mode & 0o7777)
      this.#setCapability(handle, header)
      await handle.utimes(mtime, mtime)
    })
  }

  async #link(parent: PinnedFile, name: string, header: ReadHeader): Promise<void> {
    const target = partsOf(header.linkname ?? '')
    const path = `/${[...this.#base, ...target.slice(0, -1)].join('/')}`
    await using directory = await this.#options.root.find(path, { follow: true })
    await this.#makeRoom(parent, name, header)
    await link(pathOf(`${directory.path}/${target.at(-1) ?? ''}`), pathOf(`${parent.path}/${name}`))
  }

  async #make(parent: PinnedFile, name: string, header: ReadHeader, body: AsyncIterable<Uint8Array>): Promise<void> {
    if (header.type === 'link') return this.#link(parent, name, header)
    const isThere = await this.#makeRoom(parent, name, header)
    const path = `${parent.path}/${name}`
    const { uid, gid } = this.#owner(parent, header)
    const { mtime } = header
    const mode = header.mode & 0o7777
    switch (header.type) {
      case 'directory':
        if (!isThere) await mkdir(pathOf(path))
        await withHandle(
          pathOf(path),
          constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW,
          async handle => {
            await handle.chown(uid, gid)
            await handle.chmod(mode)
          },
        )
        this.#times.push({ parts: [...parent.parts, name], mtime })
        return
      case 'file':
      case 'contiguous-file':
        return this.#writeFile(parent, name, header, body)
      case 'symlink':
        await symlink(pathOf(header.linkname ?? ''), pathOf(path))
        await lchown(pathOf(path), uid, gid)
        await lutimes(pathOf(path), mtime, mtime)
        return
      case 'fifo':
      case 'character-device':
      case 'block-device': {
        const type = header.type === 'fifo' ? S_IFIFO : header.type === 'block-device' ? S_IFBLK : S_IFCHR
        this.#options.mounts.makeNode(path, type | mode, { major: header.devmajor, minor: header.devminor })
        await lchown(path, uid, gid)
        await lutimes(path, mtime, mtime)
        return
      }
      default:
        return
    }
  }

  #owner(parent: PinnedFile, { uid, gid }: ReadHeader): Owner {
    return ownerOnHost(parent, this.#options.owner ?? { uid, gid })
  }

  /** Opens a directory below the target, and creates it if missing. It stays open until the next call. */
  async #directory(parts: readonly string[]): Promise<PinnedFile> {
    const known = this.#isStale ? undefined : this.#folders.known([...this.#base, ...parts])
    if (known !== undefined) return known
    // The path may lead through a pending file.
    await this.#settle()
    await this.#tidyFolders()
    return this.#findOrMake(parts)
  }

  async #findOrMake(parts: readonly string[]): Promise<PinnedFile> {
    const path = [...this.#base, ...parts]
    try {
      return await this.#folders.find(path)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || parts.length === 0) throw error
    }
    await this.#makeMissing(await this.#findOrMake(parts.slice(0, -1)), parts.at(-1) ?? '')
    await this.#tidyFolders()
    return this.#folders.find(path)
  }

  async #makeMissing(parent: PinnedFile, name: string): Promise<void> {
    if (!parent.writable) throw refusal('read-only', '')
    const made = `${parent.path}/${name}`
    await mkdir(pathOf(made), { mode: 0o755 })
    if (parent.ids === undefined) return
    const { uid, gid } = ownerOnHost(parent, { uid: 0, gid: 0 })
    await lchown(pathOf(made), uid, gid)
  }

  /** Closes the cached folders when there are many, or when paths may have changed. No file may be pending. */
  async #tidyFolders(): Promise<void> {
    if (this.#isStale || this.#folders.isFull) await this.#folders[Symbol.asyncDispose]()
    this.#isStale = false
  }

  /** Returns true when the path already has a directory and the entry is one. */
  async #makeRoom(parent: PinnedFile, name: string, header: ReadHeader): Promise<boolean> {
    const { root, noOverwriteDirNonDir } = this.#options
    const found = await makeRoom(root, parent, name, header, noOverwriteDirNonDir)
    if (found === 'changed') this.#isStale = true
    return found === 'directory'
  }

  #setCapability(handle: FileHandle, header: ReadHeader): void {
    const text = (header.pax as Readonly<Record<string, string>> | null | undefined)?.[`SCHILY.xattr.${KEPT_ATTRIBUTE}`]
    // tar-stream decodes values as UTF-8, so a binary value is lost.
    if (text === undefined || text.includes('�')) return
    this.#options.mounts.setAttribute(`/proc/self/fd/${handle.fd}`, KEPT_ATTRIBUTE, Buffer.from(text))
  }
}

interface SmallFile {
  readonly parent: PinnedFile
  readonly name: string
  /** Normalized path from the archive. */
  readonly path: string
  readonly header: ReadHeader
  readonly bytes: Uint8Array
}

/** Decodes the names. Those from pax headers are decoded already. */
function withNames(header: ReadHeader): ReadHeader {
  const { path, linkpath } = (header.pax ?? {}) as Readonly<Record<string, string | undefined>>
  const named = (text: string): string => nameOf(Buffer.from(text, 'latin1'))
  const { name, linkname } = header
  return {
    ...header,
    name: path === undefined ? named(name) : name,
    linkname: linkpath === undefined && linkname !== null ? named(linkname) : linkname,
  }
}

function isFile({ type }: ReadHeader): boolean {
  return type === 'file' || type === 'contiguous-file'
}

async function bytesOf(body: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of body) chunks.push(chunk)
  return chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks)
}

function ownerOnHost({ ids }: PinnedFile, owner: Owner): Owner {
  return ids === undefined ? owner : toHost(ids, owner)
}

/** @throws `path-outside` */
function partsOf(name: string): readonly string[] {
  const parts: string[] = []
  for (const part of name.split('/')) {
    if (part === '' || part === '.') continue
    if (part !== '..') {
      parts.push(part)
      continue
    }
    if (parts.pop() === undefined) throw refusal('outside', name)
  }
  return parts
}

async function withHandle(
  path: string | Buffer,
  flags: number,
  work: (handle: FileHandle) => Promise<void>,
): Promise<void> {
  const handle = await open(path, flags, 0o600)
  try {
    await work(handle)
  } finally {
    await handle.close()
  }
}
