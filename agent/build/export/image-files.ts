import { createReadStream } from 'node:fs'
import { lstat, readlink } from 'node:fs/promises'
import { join } from 'node:path'
import type { SentFile } from '../../../src/api/buildkit/filesync.ts'
import { make } from '../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { bytesOfName, isText, namesIn } from '../../engine/files/file-name.ts'
import { goMode, isRegularMode, type FileType } from '../buildkit/session/go-file-mode.ts'
import type { FilesToSend } from '../buildkit/session/send-files.ts'

const READ_BYTES = 1 << 18

/** All files below a folder that nobody changes meanwhile, as clients take them. */
export function filesBelow(root: string): FilesToSend {
  return {
    stats: statsBelow(root, '', new Map()),
    read: path => createReadStream(join(root, path), { highWaterMark: READ_BYTES }) as AsyncIterable<Uint8Array>,
  }
}

/** The same for several folders, each below its name. */
export function filesInFolders(folders: ReadonlyMap<string, { readonly root: string }>): FilesToSend {
  const names = [...folders.keys()].sort()
  const rootOf = (name: string): string => folders.get(name)?.root ?? ''
  const stats = async function* (): AsyncIterable<SentFile> {
    for (const name of names) {
      yield make('SentFile', { path: name, mode: goMode('directory', 0o755) })
      for await (const stat of statsBelow(rootOf(name), '', new Map()))
        yield {
          ...stat,
          path: `${name}/${stat.path}`,
          // A hard link names the first file; the target of a symbolic one stays as it is.
          linkName: isRegularMode(stat.mode) && stat.linkName !== '' ? `${name}/${stat.linkName}` : stat.linkName,
        }
    }
  }
  const read = (path: string): AsyncIterable<Uint8Array> => {
    const slash = path.indexOf('/')
    return filesBelow(rootOf(path.slice(0, slash))).read(path.slice(slash + 1))
  }
  return { stats: stats(), read }
}

/** @param seen inodes of files with several names, and the first of these names */
async function* statsBelow(root: string, folder: string, seen: Map<number, string>): AsyncIterable<SentFile> {
  for (const name of await namesIn(join(root, folder))) {
    const path = folder === '' ? name : `${folder}/${name}`
    if (!isText(bytesOfName(name)))
      throw new ShoalError(
        'invalid-argument',
        'bad-file-name',
        `${JSON.stringify(path)}: the name is not UTF-8, so the file cannot be sent; use --output type=tar`,
      )
    const found = await lstat(join(root, path))
    const type: FileType | undefined = found.isDirectory()
      ? 'directory'
      : found.isSymbolicLink()
        ? 'symlink'
        : found.isFile()
          ? 'file'
          : found.isFIFO()
            ? 'fifo'
            : found.isCharacterDevice()
              ? 'character'
              : found.isBlockDevice()
                ? 'block'
                : undefined
    if (type === undefined) continue
    const first = type === 'file' && found.nlink > 1 ? seen.get(found.ino) : undefined
    if (type === 'file' && found.nlink > 1 && first === undefined) seen.set(found.ino, path)
    yield make('SentFile', {
      path,
      mode: goMode(type, found.mode),
      uid: found.uid,
      gid: found.gid,
      size: type === 'file' && first === undefined ? found.size : 0,
      // Layers keep whole seconds, and only these fit into a number.
      modifiedNanos: Math.floor(found.mtimeMs / 1000) * 1e9,
      linkName: type === 'symlink' ? await readlink(join(root, path)) : (first ?? ''),
      ...(type === 'character' || type === 'block' ? deviceOf(found.rdev) : {}),
    })
    if (type === 'directory') yield* statsBelow(root, path, seen)
  }
}

/** dev_t of Linux: 12 bits of the minor number are split around the major. */
function deviceOf(rdev: number): { readonly deviceMajor: number; readonly deviceMinor: number } {
  return { deviceMajor: (rdev >> 8) & 0xfff, deviceMinor: (rdev & 0xff) | ((rdev >> 12) & 0xfff00) }
}
