import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import { contentChecksum } from './tree-checksum.ts'

const CACHED_CHECKSUMS_MAX = 10_000

export type ContentChecksum = (path: string, sizeBytes: number) => Promise<string>

/** Caches checksums of layers' contents. A layer never changes, and its directory is named after its digest. */
export class LayerChecksums {
  readonly #known = new Map<string, string>()

  /**
   * Returns a caching checksum function, for large files.
   * @param root where the layers are mounted
   * @param directories the layers' directories, bottom first
   */
  of(root: string, directories: readonly string[]): ContentChecksum {
    return async (path, sizeBytes) => {
      const layer = path.startsWith(`${root}/`) ? await topmostWith(path.slice(root.length), directories) : undefined
      if (layer === undefined) return contentChecksum(path, sizeBytes)
      return this.remember([layer], path.slice(root.length), () => contentChecksum(path, sizeBytes))
    }
  }

  /** Memoizes a value that depends only on these layers and on `what`. */
  async remember(directories: readonly string[], what: string, compute: () => Promise<string>): Promise<string> {
    const key = sha256Hex(JSON.stringify([directories, what]))
    const known = this.#known.get(key) ?? (await compute())
    if (this.#known.size >= CACHED_CHECKSUMS_MAX) this.#known.clear()
    this.#known.set(key, known)
    return known
  }
}

/** The layer that a file of an overlay is in. */
export async function topmostWith(path: string, directories: readonly string[]): Promise<string | undefined> {
  for (const directory of [...directories].reverse())
    if ((await lstat(pathOf(join(directory, path))).catch(() => undefined)) !== undefined) return directory
  return undefined
}
