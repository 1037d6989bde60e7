import { lstat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { pathOf } from '../../engine/files/file-name.ts'
import { contentChecksum } from './tree-checksum.ts'

/** Limit on files whose checksums are kept. */
const KNOWN_MAX = 10_000

/** Computes the checksum of a file's contents. */
export type ContentChecksum = (path: string, sizeBytes: number) => Promise<string>

/** Checksums of large files in layers. A layer never changes, and its directory is named after its digest. */
export class LayerChecksums {
  readonly #known = new Map<string, string>()

  /** @param root where the layers are mounted, whose directories these are, bottom first */
  of(root: string, directories: readonly string[]): ContentChecksum {
    return async (path, sizeBytes) => {
      const layer = path.startsWith(`${root}/`) ? await topmostWith(path.slice(root.length), directories) : undefined
      if (layer === undefined) return contentChecksum(path, sizeBytes)
      const key = `${basename(layer)}${path.slice(root.length)}`
      const known = this.#known.get(key)
      if (known !== undefined) return known
      const checksum = await contentChecksum(path, sizeBytes)
      if (this.#known.size >= KNOWN_MAX) this.#known.clear()
      this.#known.set(key, checksum)
      return checksum
    }
  }
}

/** The layer that a file of an overlay is in. */
export async function topmostWith(path: string, directories: readonly string[]): Promise<string | undefined> {
  for (const directory of [...directories].reverse())
    if ((await lstat(pathOf(join(directory, path))).catch(() => undefined)) !== undefined) return directory
  return undefined
}
