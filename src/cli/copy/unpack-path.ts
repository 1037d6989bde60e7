import { createWriteStream, type Stats } from 'node:fs'
import { chmod, lchown, link, lstat, mkdir, rm, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createTarParser, type TarHeader } from '../../system/tar.ts'
import { CaseClashes, isValidLocalName, makeLink } from '../local-files.ts'
import { copyRefused as refused } from './copy-target.ts'

export interface UnpackOptions {
  /** Keeps the owners in the tar; otherwise the caller owns the files. */
  readonly keepsOwners: boolean
  /** Receives a warning for each skipped entry, such as a device. */
  readonly warn: (text: string) => void
}

/**
 * Unpacks a tar's single top-level file or folder as `target`. The tar comes from a container and is untrusted, so no
 * symlink below `target` is followed, whether the tar created it or it existed before (D-995).
 * @param target its parent has to exist
 * @throws ShoalError `copy-refused`
 */
export async function unpackPath(tar: Readable, target: string, options: UnpackOptions): Promise<void> {
  const entries = createTarParser()
  const feeding = pipeline(tar, entries)
  // Avoids an unhandled rejection. `feeding` is awaited after the loop, so that an error from extracting an entry takes
  // precedence.
  feeding.catch(() => undefined)
  const folders: { readonly path: string; readonly header: TarHeader }[] = []
  const clashes = new CaseClashes()
  let top: string | undefined
  for await (const entry of entries) {
    const { header } = entry
    const name = header.name.replace(/\/+$/, '')
    top ??= name
    const path = join(target, ...partsBelow(top, name))
    await checkParents(target, path)
    const clash = header.type === 'directory' ? undefined : clashes.add(path)
    if (clash !== undefined) throw refused(`${clash}; give - as the target to get an archive`)
    if (header.type === 'directory') folders.push({ path, header })
    // The local path of a hard link's target.
    const linked = (): string => join(target, ...partsBelow(top ?? '', header.linkname))
    if (header.type === 'link') await checkParents(target, linked())
    await extractEntry(path, header, {
      body: entry as AsyncIterable<Uint8Array>,
      linked,
      options,
    })
    entry.resume()
  }
  await feeding
  // Modes and times of folders are set last, the innermost first: a folder may be read-only, and each new file changes
  // its time.
  for (const { path, header } of folders.reverse()) await applyMetadata(path, header, options)
}

/** The segments of `name` below `top`: `web/conf/a` below `web` gives `conf` and `a`. */
function partsBelow(top: string, name: string): readonly string[] {
  const isBelow = name === top || name.startsWith(`${top}/`)
  const parts = (isBelow ? name.slice(top.length) : name).split('/').filter(part => part !== '' && part !== '.')
  if (parts.includes('..')) throw refused(`the archive has a file outside of its folder: ${name}`)
  return parts.map(checkedLocalName)
}

/** @throws ShoalError `copy-refused` for a name that no file of this computer can have */
export function checkedLocalName(name: string): string {
  if (name === '.' || isValidLocalName(name)) return name
  throw refused(`Windows cannot have a file named ${JSON.stringify(name)}; give - as the target to get an archive`)
}

async function checkParents(target: string, path: string): Promise<void> {
  // The root of a file system or a drive is its own parent.
  for (let at = path; at !== dirname(at) && dirname(at).length >= target.length; at = dirname(at))
    if ((await statOf(dirname(at)))?.isDirectory() !== true) throw refused(`${dirname(at)} is not a folder`)
}

async function extractEntry(
  path: string,
  header: TarHeader,
  {
    body,
    linked,
    options,
  }: { readonly body: AsyncIterable<Uint8Array>; readonly linked: () => string; readonly options: UnpackOptions },
): Promise<void> {
  const before = await statOf(path)
  if (header.type === 'directory') {
    if (before === undefined) await mkdir(path, { mode: 0o700 })
    else if (!before.isDirectory()) throw refused(`${path} is not a folder, but the source is one`)
    return
  }
  if (before?.isDirectory() === true) throw refused(`${path} is a folder, but the source is a file`)
  // A copy must not replace a device or socket of the host.
  if (before !== undefined && !before.isFile() && !before.isSymbolicLink())
    throw refused(`${path} is neither a folder nor a regular file: it is not replaced`)
  // Replace the file instead of writing into it: a running program is not writable, and a link would be followed.
  if (before !== undefined) await rm(path)
  if (header.type === 'symlink') {
    const warning = makeLink(header.linkname, path)
    if (warning !== undefined) options.warn(warning)
    else if (options.keepsOwners) await lchown(path, header.uid, header.gid)
  } else if (header.type === 'link') {
    await link(linked(), path)
  } else if (header.type === 'file' || header.type === 'contiguous-file') {
    await pipeline(body, createWriteStream(path, { flags: 'wx', mode: 0o600 }))
    await applyMetadata(path, header, options)
  } else {
    options.warn(`skipped ${path}: a ${header.type} cannot be copied`)
  }
}

async function applyMetadata(path: string, header: TarHeader, { keepsOwners }: UnpackOptions): Promise<void> {
  if (keepsOwners) await lchown(path, header.uid, header.gid)
  await chmod(path, header.mode & 0o7777)
  const time = header.mtime
  await utimes(path, time, time)
}

async function statOf(path: string): Promise<Stats | undefined> {
  return lstat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
}
