import {
  closeSync,
  fdatasync,
  fsync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { diskFullMessage, isDiskFull, ShoalError } from '../../src/base/errors.ts'

/**
 * Only flushes wait for the disk, so only they run on another thread: on a busy machine each change of threads takes
 * many times as long as a call that changes the page cache.
 */
const flushData = promisify(fdatasync)
const flush = promisify(fsync)

/**
 * Replaces a file atomically: a crash leaves the old contents or the new. With `sync` the new contents also survive a
 * power failure. Without it they survive only a crash of this process, which is enough for state that a reboot
 * invalidates (D-214).
 * @throws ShoalError `disk-full` (resource-exhausted); the old contents stay
 */
export async function writeDurably(
  path: string,
  text: string | Uint8Array,
  options: { readonly sync: boolean },
): Promise<void> {
  const fresh = `${path}.new`
  try {
    await writeFresh(fresh, text, options.sync)
  } catch (cause) {
    rmSync(fresh, { force: true })
    throw isDiskFull(cause) ? diskFull(path, cause) : cause
  }
  renameSync(fresh, path)
  if (options.sync) await syncDirectory(dirname(path))
}

/**
 * Writes the first contents of a file, and flushes it with its folder and those above, which are new as well: all at
 * once, since the kernel then writes its journal once. A power failure before that may leave an empty file.
 * @throws ShoalError `disk-full` (resource-exhausted); there is no file then
 */
export async function createDurably(path: string, text: string, above: readonly string[]): Promise<void> {
  const fresh = `${path}.new`
  const fd = openSync(fresh, 'w', 0o600)
  try {
    writeFileSync(fd, text)
    renameSync(fresh, path)
    await Promise.all([flush(fd), ...[dirname(path), ...above].map(syncDirectory)])
  } catch (cause) {
    for (const file of [fresh, path]) rmSync(file, { force: true })
    throw isDiskFull(cause) ? diskFull(path, cause) : cause
  } finally {
    closeSync(fd)
  }
}

/** As writeDurably(), for callers that cannot wait. It blocks the event loop. */
export function writeDurablySync(path: string, text: string, options: { readonly sync: boolean }): void {
  const fresh = `${path}.new`
  try {
    writeFileSync(fresh, text, { mode: 0o600, flush: options.sync })
  } catch (cause) {
    rmSync(fresh, { force: true })
    throw isDiskFull(cause) ? diskFull(path, cause) : cause
  }
  renameSync(fresh, path)
  if (options.sync) syncFolder(dirname(path))
}

function syncFolder(folder: string): void {
  const fd = openSync(folder, 'r')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}

/** Removes temporary files of writes that a crash interrupted. Must not run concurrently with writes in the folder. */
export async function removeUnfinished(folder: string): Promise<void> {
  for (const name of await readdir(folder)) if (name.endsWith('.new')) await rm(join(folder, name), { force: true })
}

async function writeFresh(path: string, text: string | Uint8Array, sync: boolean): Promise<void> {
  const fd = openSync(path, 'w', 0o600)
  try {
    writeFileSync(fd, text)
    if (sync) await flushData(fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * Creates a folder and its parents; an existing one stays unchanged. Replaces mkdir's `recursive`, which fails with a
 * misleading ENOENT on a full disk.
 * @throws ShoalError `disk-full` (resource-exhausted)
 */
export async function makeDirectory(path: string, mode = 0o777): Promise<void> {
  if (makeOne(path, mode)) return
  await makeDirectory(dirname(path), mode)
  if (!makeOne(path, mode))
    throw new ShoalError('internal', 'directory-gone', `${dirname(path)} was removed while a folder was made in it`)
}

/** Creates one folder. Returns false when its parent is missing. */
function makeOne(path: string, mode: number): boolean {
  try {
    mkdirSync(path, { mode })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return false
    if (isDiskFull(error)) throw diskFull(path, error)
    if (code !== 'EEXIST') throw error
  }
  return true
}

/** The error for a full disk: `disk-full` (resource-exhausted). */
export function diskFull(path?: string, cause?: unknown): ShoalError {
  return new ShoalError('resource-exhausted', 'disk-full', diskFullMessage(path), { cause })
}

/** Syncs a folder, so that created, renamed and removed entries survive a power failure. */
export async function syncDirectory(path: string): Promise<void> {
  const fd = openSync(path, 'r')
  try {
    await flush(fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * Reads a JSON file; undefined when it does not exist.
 * @throws ShoalError `record-damaged` (internal), naming the file, when it is not JSON
 */
export async function readJson<T>(path: string): Promise<T | undefined> {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
  return parseRecord<T>(path, text)
}

/** @throws ShoalError `record-damaged` (internal) */
export function parseRecord<T>(path: string, text: string): T {
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null) return value as T
  } catch (cause) {
    throw damagedRecord(path, cause)
  }
  throw damagedRecord(path)
}

/** The error for an unreadable record. Callers that load many records log it and continue with the others (D-251). */
export function damagedRecord(path: string, cause?: unknown): ShoalError {
  return new ShoalError(
    'internal',
    'record-damaged',
    `${path} is damaged; restore it from a backup and restart the daemon, or remove it to give up what it describes`,
    { cause },
  )
}
