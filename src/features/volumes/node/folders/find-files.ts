/** Looks at paths of a volume. Symbolic links are never followed, since containers make them. */
import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import type { ConfinedRoot, PinnedFile } from '../../../../../agent/engine/files/confined-root.ts'
import { FOLDER, LINK, MISSING, OTHER, SENT_FILE_BYTES_MAX, type FoundFile } from '../../../../api/engine/sent-files.ts'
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
