import { createReadStream } from 'node:fs'
import { lstat, readdir, readlink, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { packTar, type TarWriter } from '../../system/tar.ts'
import { linuxMode, withSlashes } from '../local-files.ts'

/**
 * Packs a file or folder into a tar under another name, with its owners, times and links. Devices, pipes and sockets
 * are left out. A read error destroys the stream.
 * @param options.name `.` for the content of a folder; `isFollowed`: follow `path` if it is a link
 */
export function packPath(
  path: string,
  { name, isFollowed }: { readonly name: string; readonly isFollowed: boolean },
): Readable {
  return packTar(tar => packOne(tar, path, name, isFollowed))
}

/** Adds a file, or a folder with all that is in it, to a tar. */
export async function packOne(tar: TarWriter, path: string, name: string, isFollowed = false): Promise<void> {
  const found = await (isFollowed ? stat : lstat)(path)
  const header = { name, mode: linuxMode(found.mode) & 0o7777, mtime: found.mtime, uid: found.uid, gid: found.gid }
  if (found.isDirectory()) {
    await tar.add({ ...header, type: 'directory' })
    for (const child of (await readdir(path)).sort()) await packOne(tar, join(path, child), `${name}/${child}`)
  } else if (found.isSymbolicLink()) {
    await tar.add({ ...header, type: 'symlink', linkname: withSlashes(await readlink(path)) })
  } else if (found.isFile()) {
    // A file that grows during the copy is truncated to the size in its tar header.
    if (found.size === 0) return tar.add(header)
    await tar.addStream({ ...header, size: found.size }, createReadStream(path, { end: found.size - 1 }))
  }
}
