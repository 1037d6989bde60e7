import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { Readable } from 'node:stream'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { deviceNumbers } from '../runtime/host-devices.ts'
import { readPinned, type ConfinedRoot, type PinnedFile } from './confined-root.ts'
import { namesIn } from './file-name.ts'
import { readAhead } from './read-ahead.ts'
import { TAR_END, tarHeader, tarPadding, type TarMember } from './tar-header.ts'

/** The extended attribute that copies and images keep. */
export const KEPT_ATTRIBUTE = 'security.capability'
const CHUNK_BYTES = 1 << 18
const SMALL_BYTES = 1 << 17

export interface PackOptions {
  readonly root: ConfinedRoot
  readonly mounts: Pick<KernelMounts, 'attribute'>
  /** Name of the first entry; '' omits it and packs only its contents. */
  readonly name: string
  /** Skips an entry with its contents, or replaces it by an empty file of another name. */
  readonly decide?: (file: PinnedFile) => 'pack' | 'skip' | { readonly emptyFile: string }
  /** Names of empty files to add to a directory. */
  readonly extra?: (directory: PinnedFile) => readonly string[]
}

/**
 * Packs `start` and everything below into a tar, in order of names. Owns `start`. Skips files that are deleted
 * meanwhile.
 */
export function packTree(start: PinnedFile, options: PackOptions): Readable {
  return Readable.from(treeParts(start, options), { objectMode: false, highWaterMark: CHUNK_BYTES })
}

/** The same without a stream around it. */
export async function* treeParts(start: PinnedFile, options: PackOptions): AsyncIterable<Buffer> {
  await using first = start
  yield* packOne(first, { ...options, linked: new Map() }, options.name)
  yield TAR_END
}

interface Packing extends PackOptions {
  /** Hard links: device and inode -> path of the first entry. */
  readonly linked: Map<string, string>
}

/** A directory entry; small files are read in advance. */
interface Found {
  readonly name: string
  readonly child: PinnedFile
  readonly contents: Buffer | undefined
}

async function lookAt(directory: PinnedFile, name: string, { root }: Packing): Promise<Found | undefined> {
  const child = await root.listedChild(directory, name)
  if (child === undefined) return undefined
  const { stat } = child
  if (!stat.isFile() || stat.nlink > 1 || stat.size > SMALL_BYTES) return { name, child, contents: undefined }
  try {
    return { name, child, contents: await readPinned(child, SMALL_BYTES) }
  } catch (error) {
    await child[Symbol.asyncDispose]()
    throw error
  }
}

async function closeFound(found: Found | undefined): Promise<void> {
  await found?.child[Symbol.asyncDispose]()
}

async function* packOne(file: PinnedFile, packing: Packing, name: string, contents?: Buffer): AsyncIterable<Buffer> {
  const { stat } = file
  const { uid, gid } = file.owner
  const member = { name, mode: stat.mode, uid, gid, size: 0, mtimeSeconds: Math.floor(stat.mtimeMs / 1000) }
  if (stat.isSocket()) return
  if (stat.isDirectory()) {
    yield* packDirectory(file, packing, member)
    return
  }
  const key = `${stat.dev}:${stat.ino}`
  const first = packing.linked.get(key)
  if (stat.nlink > 1 && first !== undefined) {
    yield tarHeader({ ...member, type: 'link', linkName: first })
    return
  }
  if (stat.nlink > 1) packing.linked.set(key, name)
  if (stat.isSymbolicLink()) yield tarHeader({ ...member, type: 'symlink', linkName: file.linkText })
  else if (stat.isFile()) yield* packFile(file, packing, member, contents)
  else
    yield tarHeader({
      ...member,
      type: stat.isFIFO() ? 'fifo' : stat.isBlockDevice() ? 'block' : 'character',
      device: deviceNumbers(stat.rdev),
    })
}

async function* packDirectory(
  directory: PinnedFile,
  packing: Packing,
  member: Omit<TarMember, 'type'>,
): AsyncIterable<Buffer> {
  const prefix = member.name === '' || member.name.endsWith('/') ? member.name : `${member.name}/`
  if (prefix !== '') yield tarHeader({ ...member, name: prefix, type: 'directory' })
  const empty = (name: string): Buffer =>
    tarHeader({ ...member, name: `${prefix}${name}`, type: 'file', mode: 0o600, uid: 0, gid: 0 })
  for (const name of packing.extra?.(directory) ?? []) yield empty(name)
  const names = await namesIn(directory.path)
  for await (const found of readAhead(names, name => lookAt(directory, name, packing), closeFound)) {
    if (found === undefined) continue
    const { child, name, contents } = found
    try {
      const decision = packing.decide?.(child) ?? 'pack'
      if (decision === 'skip') continue
      if (decision !== 'pack') {
        yield empty(decision.emptyFile)
        continue
      }
      yield* packOne(child, packing, `${prefix}${name}`, contents)
    } finally {
      await child[Symbol.asyncDispose]()
    }
  }
}

/** Yields exactly as many bytes as the header announces, even if the file grows or shrinks meanwhile. */
async function* packFile(
  file: PinnedFile,
  { mounts }: Packing,
  member: Omit<TarMember, 'type'>,
  contents: Buffer | undefined,
): AsyncIterable<Buffer> {
  const { size } = file.stat
  const attribute = mounts.attribute(file.path, KEPT_ATTRIBUTE)
  const header = tarHeader({
    ...member,
    type: 'file',
    size,
    ...(attribute === undefined ? {} : { attributes: new Map([[KEPT_ATTRIBUTE, attribute]]) }),
  })
  if (contents !== undefined) {
    // Filled up with zeros.
    yield Buffer.concat([header, contents], header.length + size + tarPadding(size).length)
    return
  }
  const handle = await open(file.path, constants.O_RDONLY)
  try {
    yield header
    for (let at = 0; at < size;) {
      // Memory of its own, which another thread can take over.
      const buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, size - at))
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, at)
      yield bytesRead === 0 ? buffer.fill(0) : buffer.subarray(0, bytesRead)
      at += bytesRead === 0 ? buffer.length : bytesRead
    }
    yield tarPadding(size)
  } finally {
    await handle.close()
  }
}
