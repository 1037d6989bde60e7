import * as fs from 'node:fs'
import { posix } from 'node:path'
import type { ClientFile } from '../../../api/generated/buildkit/client.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { ExtendedAttributes } from '../../../platform/files/extended-attributes.ts'
import { CaseClashes, isValidLocalName, makeLink } from '../../local-files.ts'
import { bytePathOf, GO_TYPE, goTypeOf, PACKET, permissionsOf, fsPathOf, textOfPath } from './file-packets.ts'
import type { BytePath, FileCall } from './file-packets.ts'

const NANOS_PER_SECOND = 1e9

export interface ReceiveDeps {
  readonly attributes: ExtendedAttributes
  readonly warn: (text: string) => void
  /** Whether to delete the files in the folder that are not part of the build result. */
  readonly isMirror?: boolean
}

/** Writes the files of a build result into a folder. The current user owns them. @throws `build-files-failed` */
export async function receiveFolder(call: FileCall, folder: string, deps: ReceiveDeps): Promise<void> {
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
  using writer = new FolderWriter(bytePathOf(fs.realpathSync.native(folder)), deps)
  let count = 0
  let isListingComplete = false
  let isComplete = false
  for await (const { type, stat, id, data } of call.requests) {
    if (type === PACKET.error) throw refused(`error from sender: ${Buffer.from(data).toString()}`)
    if (type === PACKET.end) break
    if (type === PACKET.data) writer.write(id, data)
    else if (stat === undefined) isListingComplete = true
    else if (writer.add(count++, stat)) call.send({ type: PACKET.request, id: count - 1 })
    if (isComplete || !isListingComplete || writer.hasPendingFiles) continue
    writer.finish()
    isComplete = true
    call.send({ type: PACKET.end })
  }
  if (!isComplete) throw refused('the daemon ended the transfer before its last file')
}

/**
 * Writes received files, which the Dockerfile controls. Nothing escapes the root: each entry's parent must be a folder
 * of this transfer, such a folder is never replaced, and files are recreated, never written through a link.
 */
class FolderWriter implements Disposable {
  readonly #root: BytePath
  readonly #deps: ReceiveDeps
  readonly #folders = new Map<BytePath, ClientFile>()
  /**
   * Inodes of this transfer's folders. Paths cannot identify them, because some file systems accept several spellings
   * of a name.
   */
  readonly #folderInodes = new Set<bigint>()
  readonly #listed = new Set<BytePath>()
  readonly #files = new Set<BytePath>()
  readonly #clashes = new CaseClashes()
  readonly #hardLinks: (readonly [path: BytePath, target: BytePath])[] = []
  readonly #awaited = new Map<number, { readonly path: BytePath; readonly stat: ClientFile; file?: number }>()

  constructor(root: BytePath, deps: ReceiveDeps) {
    this.#root = root
    this.#deps = deps
  }

  get hasPendingFiles(): boolean {
    return this.#awaited.size > 0
  }

  /** Adds a listed entry. @returns whether its contents must be requested */
  add(id: number, stat: ClientFile): boolean {
    const path = bytePathOf(stat.path)
    const parent = posix.dirname(path)
    if (path.split('/').some(part => ['', '.', '..'].includes(part)) || (parent !== '.' && !this.#folders.has(parent)))
      throw refused(`the result has a file outside of its folders: ${textOfPath(path)}`)
    if (!isValidLocalName(posix.basename(path)))
      throw refused(`Windows cannot have a file named ${JSON.stringify(textOfPath(path))}; type=tar keeps it`)
    this.#listed.add(path)
    const type = goTypeOf(stat.mode)
    if (type === GO_TYPE.directory) this.#addFolder(path, stat)
    else if (type === GO_TYPE.link) {
      const place = this.#preparePath(path)
      const warning = makeLink(Buffer.from(stat.linkName), place)
      if (warning === undefined) fs.lutimesSync(place, timeOf(stat), timeOf(stat))
      else this.#deps.warn(warning)
    } else if (type !== GO_TYPE.file) this.#deps.warn(`skipped ${textOfPath(path)}: type=tar keeps devices and pipes`)
    else if (stat.linkName.length > 0) this.#hardLinks.push([path, bytePathOf(stat.linkName)])
    else this.#awaited.set(id, { path, stat })
    return this.#awaited.has(id)
  }

  /** @param data empty at the end of the file */
  write(id: number, data: Uint8Array): void {
    const awaited = this.#awaited.get(id)
    if (awaited === undefined) throw refused(`invalid file id ${id}`)
    const { path, stat } = awaited
    const file = (awaited.file ??= fs.openSync(this.#preparePath(path), 'wx', 0o600))
    if (data.length > 0) return fs.writeFileSync(file, data)
    this.#deps.attributes.write(fsPathOf(this.#root, path), stat.xattrs)
    fs.fchmodSync(file, permissionsOf(stat.mode))
    fs.futimesSync(file, timeOf(stat), timeOf(stat))
    this.#awaited.delete(id)
    fs.closeSync(file)
    this.#files.add(path)
  }

  finish(): void {
    for (const [path, target] of this.#hardLinks) {
      const source = fsPathOf(this.#root, target)
      if (!this.#files.has(target) || !fs.lstatSync(source).isFile())
        throw refused(`the result links ${textOfPath(path)} to an unknown file: ${textOfPath(target)}`)
      fs.linkSync(source, this.#preparePath(path))
    }
    if (this.#deps.isMirror === true) this.#removeUnlistedFiles()
    // Set the folders' metadata last, innermost first: a folder may be read-only, and each new file changes its mtime.
    for (const [path, stat] of [...this.#folders].reverse()) {
      const place = fsPathOf(this.#root, path)
      this.#deps.attributes.write(place, stat.xattrs)
      fs.chmodSync(place, permissionsOf(stat.mode))
      fs.utimesSync(place, timeOf(stat), timeOf(stat))
    }
  }

  [Symbol.dispose](): void {
    for (const { file } of this.#awaited.values()) if (file !== undefined) fs.closeSync(file)
  }

  #addFolder(path: BytePath, stat: ClientFile): void {
    const place = fsPathOf(this.#root, path)
    const before = fs.lstatSync(place, { throwIfNoEntry: false })
    if (before?.isDirectory() === true) fs.chmodSync(place, before.mode | 0o700)
    else fs.mkdirSync(this.#clearPath(path), 0o700)
    this.#folderInodes.add(fs.lstatSync(place, { bigint: true }).ino)
    this.#folders.set(path, stat)
  }

  #removeUnlistedFiles(): void {
    for (const folder of ['', ...this.#folders.keys()])
      for (const name of fs.readdirSync(fsPathOf(this.#root, folder), 'latin1'))
        if (!this.#listed.has(posix.join(folder, name))) this.#clearPath(posix.join(folder, name))
  }

  /** Checks a new file or link for a case clash, then clears its path. @returns the path for node:fs */
  #preparePath(path: BytePath): string | Buffer {
    const clash = this.#clashes.add(String(fsPathOf(this.#root, path)))
    if (clash !== undefined) throw refused(`${clash}; type=tar keeps both`)
    return this.#clearPath(path)
  }

  /** Removes whatever exists at this path. @returns the path for node:fs */
  #clearPath(path: BytePath): string | Buffer {
    const place = fsPathOf(this.#root, path)
    const before = fs.lstatSync(place, { throwIfNoEntry: false, bigint: true })
    if (before === undefined) return place
    if (!before.isDirectory()) fs.unlinkSync(place)
    else if (!this.#folderInodes.has(before.ino)) fs.rmSync(place, { recursive: true })
    else throw refused(`the result has ${textOfPath(path)} as a folder and as a file`)
    return place
  }
}

/** The mtime for `utimes`. Node reads a negative number as "now", so a time before 1970 must be a Date. */
function timeOf({ modifiedNanos }: ClientFile): number | Date {
  return modifiedNanos < 0 ? new Date(modifiedNanos / 1e6) : modifiedNanos / NANOS_PER_SECOND
}

function refused(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'build-files-failed', message)
}
