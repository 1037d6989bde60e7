import { posix } from 'node:path'
import { FILE_SYNC_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { ClientFile, FileTransfer, FolderSender } from '../../../../src/api/engine/client-folders.ts'
import { isRegularMode, typeOfMode } from './go-file-mode.ts'
import { selectionOf } from './receive-files.ts'

/** Bounds the listing, since a requested path may turn out to be a large directory. */
const LISTED_MAX = 1_000
/** Linux's limit on the symlinks that one lookup follows. */
const LINKS_MAX = 40

/** A few files of a client's folder, to be read into memory. Links are followed within the folder. */
export class SmallFiles implements Disposable {
  readonly #listed = new Map<string, ClientFile & { readonly id: number }>()
  readonly #transfer: FileTransfer

  static async open(sender: FolderSender, paths: readonly string[]): Promise<SmallFiles> {
    const files = new SmallFiles(sender, paths)
    try {
      await files.#transfer.listed
      return files
    } catch (error) {
      files[Symbol.dispose]()
      throw error
    }
  }

  private constructor(sender: FolderSender, paths: readonly string[]) {
    let count = 0
    this.#transfer = sender(selectionOf({ paths }), message => {
      const id = count++
      const { stat } = FILE_SYNC_RPC.diffCopy.decodeResponse(message)
      if (stat !== undefined && (this.#listed.size < LISTED_MAX || paths.includes(stat.path)))
        this.#listed.set(stat.path, { ...stat, id })
    })
  }

  [Symbol.dispose](): void {
    this.#transfer[Symbol.dispose]()
  }

  /** @returns the size of a regular file; undefined for anything else */
  sizeOf(path: string): number | undefined {
    return this.#find(path)?.size
  }

  isDirectory(path: string): boolean {
    const file = this.#listed.get(path)
    return file !== undefined && typeOfMode(file.mode) === 'directory'
  }

  /** Each path can be read once. */
  async read(path: string, bytesMax: number): Promise<Uint8Array> {
    const file = this.#find(path)
    return file === undefined ? new Uint8Array() : await this.#transfer.requestContents(file.id, bytesMax).whole()
  }

  #find(path: string): (ClientFile & { readonly id: number }) | undefined {
    const left = path.split('/')
    let here = '/'
    for (let links = 0; left.length > 0 && links <= LINKS_MAX;) {
      const next = posix.join(here, left.shift() ?? '')
      const link = this.#listed.get(next.slice(1))
      if (link === undefined || typeOfMode(link.mode) !== 'symlink') here = next
      else {
        links++
        if (link.linkName.startsWith('/')) here = '/'
        left.unshift(...link.linkName.split('/'))
      }
    }
    const file = left.length === 0 ? this.#listed.get(here.slice(1)) : undefined
    return file !== undefined && isRegularMode(file.mode) ? file : undefined
  }
}
