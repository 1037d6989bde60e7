import type { IndexedFile, KnownFiles } from '../../../src/api/engine/build-request.ts'
import type { ClientFile } from '../../../src/api/engine/client-folders.ts'
import { CONTEXT_MODE } from '../build-context.ts'
import { permissionsOfMode, typeOfMode } from '../buildkit/session/go-file-mode.ts'
import { digestOf, type FileList, type KnownFile } from './file-list.ts'
import { attributesOf, isBelow } from './listed-file.ts'

const TYPE_BITS = {
  directory: 0o40000,
  file: 0o100000,
  symlink: 0o120000,
  fifo: 0o10000,
  character: 0o20000,
  block: 0o60000,
}
/** A synthetic entry for the context's root directory, which a FileList does not include. */
const FOLDER: IndexedFile = { path: '', mode: TYPE_BITS.directory | CONTEXT_MODE, content: '', attributes: new Map() }

/** Adapts a FileList for the build cache, which can then compute checksums without reading the files. */
export class FileIndex implements KnownFiles {
  readonly checksums: Map<string, string>
  readonly #root: string
  readonly #list: FileList

  constructor(root: string, list: FileList, checksums: Map<string, string>) {
    this.#root = root
    this.#list = list
    this.checksums = checksums
  }

  walk(hostPath: string): Iterable<IndexedFile> | undefined {
    if (hostPath === this.#root) return this.#walk(FOLDER, 0)
    const file = isBelow(hostPath, this.#root) ? this.#list.find(hostPath.slice(this.#root.length + 1)) : undefined
    return file === undefined ? undefined : this.#walk(indexed(file), file.at)
  }

  *#walk(top: IndexedFile, at: number): Iterable<IndexedFile> {
    yield top
    // Only a directory has an empty `content`; other entries have a digest, a link target or a device number.
    if (top.content !== '') return
    for (const file of this.#list.files(at)) {
      if (isBelow(file.stat.path, top.path)) yield indexed(file)
      else if (file.at !== at) return
    }
  }
}

function indexed(file: KnownFile): IndexedFile {
  const { stat } = file
  const type = typeOfMode(stat.mode) ?? 'file'
  const mode = TYPE_BITS[type] | (type === 'symlink' ? 0o777 : permissionsOfMode(stat.mode))
  const content =
    type === 'file'
      ? digestOf(file).toString('hex')
      : type === 'directory'
        ? ''
        : type === 'symlink'
          ? stat.linkName
          : `${deviceNumberOf(stat)}`
  const linkedTo = type === 'file' && stat.linkName !== '' ? stat.linkName : undefined
  return { path: stat.path, mode, content, attributes: attributesOf(stat), linkedTo }
}

/** dev_t of Linux, as lstat(2) gives it. */
function deviceNumberOf({ deviceMajor, deviceMinor }: ClientFile): number {
  return (((deviceMinor & 0xfff00) << 12) | (deviceMajor << 8) | (deviceMinor & 0xff)) >>> 0
}
