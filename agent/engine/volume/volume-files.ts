import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { opendir, readdir, rmdir } from 'node:fs/promises'
import { syncDirectory } from '../../../src/system/replace-file.ts'
import { makeDirectory, readJson, writeDurably } from '../../disk/durable-file.ts'

/** The file operations that volume management uses, so that simulations can substitute an in-memory disk. */
export interface VolumeFiles {
  exists(path: string): boolean
  /** True also if the folder is missing. */
  isEmpty(folder: string): Promise<boolean>
  /** The names of the folder's subfolders; none if it cannot be read. */
  foldersIn(folder: string): Promise<readonly string[]>
  /** Undefined if the file is missing. */
  readJson<T>(path: string): Promise<T | undefined>
  /** Replaces the file atomically, and flushes it. */
  writeJson(path: string, value: unknown): Promise<void>
  /** Also creates missing parents. @throws ShoalError `disk-full` */
  makeFolder(path: string, mode: number): Promise<void>
  /** Like makeFolder(), but synchronous, so that nothing else runs between it and the preceding operation. */
  makeFolderSync(path: string, mode: number): void
  rename(from: string, to: string): void
  /** Removes a file or a small folder, if it exists. */
  remove(path: string): void
  removeIfEmpty(folder: string): Promise<void>
  /** Makes the changes of the folder's entries survive a power failure. */
  syncFolder(folder: string): Promise<void>
}

export const HOST_FILES: VolumeFiles = {
  exists: existsSync,
  isEmpty,
  foldersIn: async folder => {
    const entries = await readdir(folder, { withFileTypes: true }).catch(() => [])
    return entries.filter(entry => entry.isDirectory()).map(({ name }) => name)
  },
  readJson,
  writeJson: (path, value) => writeDurably(path, JSON.stringify(value), { sync: true }),
  makeFolder: makeDirectory,
  makeFolderSync: (path, mode) => void mkdirSync(path, { recursive: true, mode }),
  rename: renameSync,
  remove: path => rmSync(path, { recursive: true, force: true }),
  removeIfEmpty: folder => rmdir(folder).catch(() => undefined),
  syncFolder: syncDirectory,
}

/** True also if the folder is missing. */
export async function isEmpty(folder: string): Promise<boolean> {
  const entries = await opendir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
  })
  if (entries === undefined) return true
  try {
    return (await entries.read()) === null
  } finally {
    await entries.close()
  }
}
