import type { IndexedFile, KnownFiles } from '../../../src/api/engine/build-request.ts'
import { bytesOfName } from '../../engine/files/file-name.ts'
import type { FileList } from './file-list.ts'

const NOT_ASCII = /[^\x00-\x7f]/

/** Files of a folder by their paths. Reads their list when it is first asked for one. */
export class FileIndex implements KnownFiles {
  readonly checksums: Map<string, string>
  readonly #root: string
  readonly #list: FileList
  /** By path below the root. */
  #files: ReadonlyMap<string, IndexedFile> | undefined
  #names: ReadonlyMap<string, readonly string[]> | undefined

  constructor(root: string, list: FileList, checksums: Map<string, string>) {
    this.#root = root
    this.#list = list
    this.checksums = checksums
  }

  pathOf(hostPath: string): string | undefined {
    if (hostPath === this.#root) return ''
    if (!hostPath.startsWith(`${this.#root}/`)) return undefined
    const path = hostPath.slice(this.#root.length + 1)
    return this.#byPath().has(path) ? path : undefined
  }

  get(path: string): IndexedFile | undefined {
    return this.#byPath().get(path)
  }

  namesIn(path: string): readonly string[] {
    this.#names ??= this.#byFolder()
    return this.#names.get(path) ?? []
  }

  #byPath(): ReadonlyMap<string, IndexedFile> {
    if (this.#files === undefined) {
      const files = new Map<string, IndexedFile>()
      for (const { stat, mode, content } of this.#list) files.set(stat.path, { mode, content })
      this.#files = files
    }
    return this.#files
  }

  #byFolder(): ReadonlyMap<string, readonly string[]> {
    const names = new Map<string, string[]>()
    for (const path of this.#byPath().keys()) {
      const slash = path.lastIndexOf('/')
      const folder = slash < 0 ? '' : path.slice(0, slash)
      const known = names.get(folder)
      if (known === undefined) names.set(folder, [path.slice(slash + 1)])
      else known.push(path.slice(slash + 1))
    }
    for (const list of names.values())
      if (list.some(name => NOT_ASCII.test(name))) list.sort((a, b) => Buffer.compare(bytesOfName(a), bytesOfName(b)))
      else list.sort()
    return names
  }
}
