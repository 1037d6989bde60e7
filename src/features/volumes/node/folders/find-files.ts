/** Looks at paths of a volume. Symbolic links are never followed, since containers make them. */
import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import type { ConfinedRoot, PinnedFile } from '../../../../../agent/engine/files/confined-root.ts'
import {
  FOLDER,
  LINK,
  LISTED_FILES_MAX,
  MISSING,
  OTHER,
  SENT_FILE_BYTES_MAX,
  type FileListing,
  type FoundFile,
  type ListedFile,
} from '../../../../api/engine/sent-files.ts'
import { sha256OfStream } from '../../../../system/sha256.ts'

/**
 * Opens a path, which the caller disposes. Undefined if it is missing, or if a parent is no folder.
 * @throws ShoalError `bad-path`
 */
export async function openPath(root: ConfinedRoot, path: string): Promise<PinnedFile | undefined> {
  let found: PinnedFile | undefined = await root.find('/', { follow: false })
  for (const name of path === '' ? [] : path.split('/')) {
    await using parent: PinnedFile = found
    found = parent.stat.isDirectory() ? await root.listedChild(parent, name) : undefined
    if (found === undefined) break
  }
  return found
}

export async function findFile(root: ConfinedRoot, path: string): Promise<FoundFile> {
  await using file = await openPath(root, path)
  return await describeFile(file)
}

/** Lists all at and below the paths, and reads no file. */
export async function listFiles(
  root: ConfinedRoot,
  tops: readonly string[],
  signal?: AbortSignal,
): Promise<Omit<FileListing, 'CreatedAt'>> {
  const files: ListedFile[] = []
  const waiting = [...tops]
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    signal?.throwIfAborted()
    await using file = await openPath(root, path)
    if (file === undefined) continue
    const [IsFolder, { size, mtimeMs }] = [file.stat.isDirectory(), file.stat]
    files.push({ Path: path, IsFolder, Bytes: IsFolder ? 0 : size, ModifiedAtMs: mtimeMs })
    const names = IsFolder ? await readdir(file.path) : []
    if (files.length + waiting.length + names.length > LISTED_FILES_MAX) return { Files: files, IsComplete: false }
    for (const name of names) waiting.push(path === '' ? name : `${path}/${name}`)
  }
  return { Files: files, IsComplete: true }
}

export async function describeFile(file: PinnedFile | undefined): Promise<FoundFile> {
  if (file === undefined) return { Content: MISSING, Mode: 0, Uid: 0, Gid: 0, Entries: 0 }
  const { stat, path, linkText } = file
  const common = { Mode: stat.mode & 0o7777, Uid: stat.uid, Gid: stat.gid, Entries: 0 }
  if (stat.isDirectory()) return { ...common, Content: FOLDER, Entries: (await readdir(path)).length }
  if (stat.isSymbolicLink()) return { ...common, Content: LINK + linkText }
  if (!stat.isFile() || stat.size > SENT_FILE_BYTES_MAX) return { ...common, Content: OTHER }
  // `end` stops the read of a file that a container keeps extending.
  return { ...common, Content: await sha256OfStream(createReadStream(path, { end: stat.size })) }
}
