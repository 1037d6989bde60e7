import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { removeSmall } from '../../disk/remove-tree.ts'

/**
 * Removes folders by renaming them, and deletes the files of larger ones in the background. Deleting the folders of
 * many ending containers at once would block other file access.
 */
export class Trash {
  readonly #folder: string
  #count = 0

  /** @param folder on the same file system as the removed folders; leftovers of an earlier process are deleted */
  constructor(folder: string) {
    this.#folder = folder
    rmSync(folder, { recursive: true, force: true })
  }

  /** Ignores a missing folder. */
  take(path: string): void {
    const place = join(this.#folder, String(this.#count++))
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 })
    try {
      renameSync(path, place)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return
      throw error
    }
    if (removeSmall(place)) return
    // If this fails, the next start deletes the folder.
    rm(place, { recursive: true, force: true }).catch(() => undefined)
  }
}
