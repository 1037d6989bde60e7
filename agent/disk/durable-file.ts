import { mkdirSync, readFileSync } from 'node:fs'
import { readdir, rm, type FileHandle } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { diskFullMessage, isDiskFull, ShoalError } from '../../src/base/errors.ts'
import { createFile, replaceFile, replaceFileSync, UNFINISHED } from '../../src/system/replace-file.ts'

/**
 * As `replaceFile`. State that a reboot invalidates needs no `sync` (D-214).
 * @throws ShoalError `disk-full` (resource-exhausted); the old contents stay
 */
export async function writeDurably(
  path: string,
  text: string | Uint8Array,
  options: { readonly sync: boolean },
): Promise<void> {
  try {
    await replaceFile(path, text, options)
  } catch (cause) {
    throw isDiskFull(cause) ? diskFull(path, cause) : cause
  }
}

/**
 * As `createFile`.
 * @throws ShoalError `disk-full` (resource-exhausted); there is no file then
 */
export async function createDurably(path: string, text: string, above: readonly string[]): Promise<void> {
  try {
    await createFile(path, text, above)
  } catch (cause) {
    throw isDiskFull(cause) ? diskFull(path, cause) : cause
  }
}

/** As writeDurably(), for callers that cannot wait. It blocks the event loop. */
export function writeDurablySync(path: string, text: string, options: { readonly sync: boolean }): void {
  try {
    replaceFileSync(path, text, options)
  } catch (cause) {
    throw isDiskFull(cause) ? diskFull(path, cause) : cause
  }
}

/** Removes temporary files of writes that a crash interrupted. Must not run concurrently with writes in the folder. */
export async function removeUnfinished(folder: string): Promise<void> {
  for (const name of await readdir(folder)) if (name.endsWith(UNFINISHED)) await rm(join(folder, name), { force: true })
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

export async function writeAll(file: FileHandle, chunk: Uint8Array): Promise<void> {
  for (let at = 0; at < chunk.length;) at += (await file.write(chunk, at)).bytesWritten
}
