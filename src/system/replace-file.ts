/** Atomic replacement: the contents are written to PATH.new and renamed, so a crash leaves the old file or the new. */
import {
  closeSync,
  createWriteStream,
  fdatasync,
  fsync,
  fsyncSync,
  openSync,
  promises,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'

/** The suffix of a file that is being written, or whose writer has crashed. */
export const UNFINISHED = '.new'
const OWNER_ONLY = 0o600
const CAN_SYNC_FOLDERS = process.platform !== 'win32'

/**
 * Only flushes wait for the disk, so only they use the thread pool. On a busy machine a thread switch takes many times
 * as long as a call that only touches the page cache.
 */
const flushData = promisify(fdatasync)
const flush = promisify(fsync)

export interface ReplaceOptions {
  /** Whether the new contents must survive a power failure, and not only a crash of this process. */
  readonly sync: boolean
  /** Absent: only the owner may read the file. */
  readonly mode?: number
}

/** Replaces a small file. When the write fails, the old contents stay. */
export async function replaceFile(
  path: string,
  data: string | Uint8Array,
  { sync, mode = OWNER_ONLY }: ReplaceOptions,
): Promise<void> {
  const tempPath = path + UNFINISHED
  const fd = openSync(tempPath, 'w', mode)
  try {
    writeFileSync(fd, data)
    if (sync) await flushData(fd)
  } catch (error) {
    rmSync(tempPath, { force: true })
    throw error
  } finally {
    closeSync(fd)
  }
  renameSync(tempPath, path)
  if (sync) await syncDirectory(dirname(path))
}

/** As `replaceFile`, for callers that cannot wait. It blocks the event loop. */
export function replaceFileSync(
  path: string,
  data: string | Uint8Array,
  { sync, mode = OWNER_ONLY }: ReplaceOptions,
): void {
  const tempPath = path + UNFINISHED
  const fd = openSync(tempPath, 'w', mode)
  try {
    // Unlike writeSync(), writeFileSync() throws on a partial write to a full disk.
    writeFileSync(fd, data)
    if (sync) fsyncSync(fd)
  } catch (error) {
    rmSync(tempPath, { force: true })
    throw error
  } finally {
    closeSync(fd)
  }
  renameSync(tempPath, path)
  if (!sync || !CAN_SYNC_FOLDERS) return
  const folder = openSync(dirname(path), 'r')
  try {
    fsyncSync(folder)
  } finally {
    closeSync(folder)
  }
}

/** As `replaceFile`, for contents of any size. */
export async function replaceFileFrom(
  path: string,
  source: AsyncIterable<Uint8Array>,
  options: ReplaceOptions & {
    readonly signal?: AbortSignal
    /** Called with the path of the complete file before the rename; throwing keeps the old one. */
    readonly check?: (path: string) => Promise<void>
  },
): Promise<void> {
  const { sync, mode = OWNER_ONLY, signal, check } = options
  const tempPath = path + UNFINISHED
  // Open the file here: a write stream would open it asynchronously, and could create it after the cleanup in `catch`
  // has run.
  const fd = openSync(tempPath, 'w', mode)
  try {
    await pipeline(source, createWriteStream(tempPath, { fd, flush: sync }), { signal })
    await check?.(tempPath)
    await promises.rename(tempPath, path)
  } catch (error) {
    await promises.rm(tempPath, { force: true }).catch(() => undefined)
    throw error
  }
  if (sync) await syncDirectory(dirname(path))
}

/**
 * Creates a file, and flushes it together with its folder and the folders in `newAncestors`. The flushes run
 * concurrently, so that the kernel commits its journal only once. A power failure before then may leave an empty file.
 * After an error there is no file.
 */
export async function createFile(path: string, text: string, newAncestors: readonly string[]): Promise<void> {
  const tempPath = path + UNFINISHED
  const fd = openSync(tempPath, 'w', OWNER_ONLY)
  try {
    writeFileSync(fd, text)
    renameSync(tempPath, path)
    await Promise.all([flush(fd), ...[dirname(path), ...newAncestors].map(syncDirectory)])
  } catch (error) {
    for (const file of [tempPath, path]) rmSync(file, { force: true })
    throw error
  } finally {
    closeSync(fd)
  }
}

/** Syncs a folder, so that created, renamed and removed entries survive a power failure. */
export async function syncDirectory(path: string): Promise<void> {
  if (!CAN_SYNC_FOLDERS) return
  const fd = openSync(path, 'r')
  try {
    await flush(fd)
  } finally {
    closeSync(fd)
  }
}
