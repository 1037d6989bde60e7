import { closeSync, constants, fstatSync, lstatSync, openSync, readlinkSync, realpathSync } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { transferFailedError } from './source.ts'

/** Smaller files are left to rsync, which needs fewer system calls for them. */
const FILE_BYTES_MIN = 2 ** 20
const CHUNK_BYTES = 2 ** 20
/** A chunk that differs is written in blocks of this size, since a database changes scattered pages. */
const BLOCK_BYTES = 64 * 1024
/** Concurrent readers. Node's pool has four threads, and the daemon needs one for other work. */
const READERS = 3
/** See open(2). Opens a path without side effects, even if a container has made it lead to a device. */
const O_PATH = 0o10000000
const NOTHING = Buffer.alloc(0)

/**
 * Gives a file below `into` the content of the same file below `from`, and writes only the blocks that differ. This is
 * several times faster than rsync, which computes checksums of both.
 * @param name a relative path, as latin1
 * @returns false for a file that is left to rsync: small, sparse, hard-linked, or behind a symbolic link
 */
export async function mirrorFile(
  from: string,
  into: string,
  name: string,
  signal: AbortSignal,
  onBytes?: (count: number) => void,
): Promise<boolean> {
  const pair = findPair(from, into, name)
  if (pair === undefined) return false
  try {
    signal.throwIfAborted()
    await patch(pair, signal, onBytes)
    return true
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ENOSPC' ? transferFailedError('the disk is full', error) : error
  } finally {
    closeSync(pair.fd)
  }
}

interface FilePair {
  /** The source, opened with O_PATH. */
  readonly fd: number
  readonly target: Buffer
  readonly isNew: boolean
}

function findPair(from: string, into: string, name: string): FilePair | undefined {
  const bytesOf = (path: string): Buffer => Buffer.from(path, 'latin1')
  let fd: number | undefined
  try {
    const source = join(realpathSync.native(from, 'latin1'), name)
    fd = openSync(bytesOf(source), O_PATH | constants.O_NOFOLLOW)
    const stats = fstatSync(fd)
    const isPlain =
      stats.isFile() && stats.nlink === 1 && stats.size >= FILE_BYTES_MIN && stats.blocks * 512 >= stats.size
    if (isPlain && readlinkSync(`/proc/self/fd/${fd}`, 'latin1') === source) {
      const target = join(realpathSync.native(into, 'latin1'), name)
      const old = lstatSync(bytesOf(target), { throwIfNoEntry: false })
      const isInTree = realpathSync.native(bytesOf(dirname(target)), 'latin1') === dirname(target)
      if (isInTree && (old === undefined || (old.isFile() && old.nlink === 1)))
        return { fd, target: bytesOf(target), isNew: old === undefined }
    }
  } catch {
    // The file has vanished, or its folder is new. rsync handles both, and reports any other error.
  }
  if (fd !== undefined) closeSync(fd)
  return undefined
}

/** Also copies new files: Node's copyFile never returns if its source shrinks, and cannot be cancelled. */
async function patch(
  { fd, target: path, isNew }: FilePair,
  signal: AbortSignal,
  onBytes?: (count: number) => void,
): Promise<void> {
  await using source = await open(`/proc/self/fd/${fd}`, 'r')
  await using target = await open(path, isNew ? 'wx' : 'r+', 0o600)
  const { size } = await source.stat()
  await target.truncate(size)
  let next = 0
  const work = async (): Promise<void> => {
    const [wanted, present] = [Buffer.allocUnsafe(CHUNK_BYTES), Buffer.allocUnsafe(CHUNK_BYTES)]
    while (next < size) {
      signal.throwIfAborted()
      const offset = next
      next += CHUNK_BYTES
      await writeDifferences(
        target,
        offset,
        await readAt(source, wanted, offset),
        isNew ? NOTHING : await readAt(target, present, offset),
      )
      onBytes?.(Math.min(CHUNK_BYTES, size - offset))
    }
  }
  for (const result of await Promise.allSettled(Array.from({ length: READERS }, work)))
    if (result.status === 'rejected') throw result.reason
}

async function readAt(file: FileHandle, buffer: Buffer, offset: number): Promise<Buffer> {
  for (let length = 0; ;) {
    const { bytesRead } = await file.read(buffer, length, buffer.length - length, offset + length)
    length += bytesRead
    if (bytesRead === 0 || length === buffer.length) return buffer.subarray(0, length)
  }
}

/** Writes from the first block that differs to the last. */
async function writeDifferences(file: FileHandle, offset: number, wanted: Buffer, present: Buffer): Promise<void> {
  let [start, end] = [wanted.length, 0]
  for (let at = 0; at < wanted.length; at += BLOCK_BYTES) {
    if (wanted.subarray(at, at + BLOCK_BYTES).equals(present.subarray(at, at + BLOCK_BYTES))) continue
    start = Math.min(start, at)
    end = Math.min(at + BLOCK_BYTES, wanted.length)
  }
  while (start < end) start += (await file.write(wanted, start, end - start, offset + start)).bytesWritten
}
