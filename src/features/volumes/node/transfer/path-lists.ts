/** The lists of paths that a pass gives to rsync. They are files, so that memory does not grow with the volume. */
import { createReadStream, lstatSync, realpathSync, unlinkSync } from 'node:fs'
import { appendFile, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { itemsOf } from './survey.ts'

/** Few items at a time: their handling blocks the event loop. */
const READ_BYTES = 16_384

/** A file of items, each ended by a NUL. Disposal deletes it. */
export class PathList implements AsyncDisposable {
  readonly file: string
  #isEmpty = true

  constructor(file: string) {
    this.file = file
  }

  get isEmpty(): boolean {
    return this.#isEmpty
  }

  async add(items: readonly string[]): Promise<void> {
    if (items.length === 0) return
    const flag = this.#isEmpty ? 'w' : 'a'
    await appendFile(this.file, `${items.join('\0')}\0`, { encoding: 'latin1', mode: 0o600, flag })
    this.#isEmpty = false
  }

  async *read(): AsyncIterable<readonly string[]> {
    if (!this.#isEmpty) yield* itemsOf(createReadStream(this.file, { highWaterMark: READ_BYTES }))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.file, { force: true })
  }
}

/**
 * Deletes the listed files of a tree that have at least `linksMin` hard links, and folders that are in the place of a
 * listed file: rsync fails on a folder that is to become a hard link.
 */
export async function clearWay(tree: string, files: PathList, linksMin: number): Promise<void> {
  const root = realpathSync.native(tree, 'latin1')
  const bytesOf = (path: string): Buffer => Buffer.from(path, 'latin1')
  // A symbolic link or ".." may lead out of the tree.
  const isDirect = (path: string): boolean => realpathSync.native(bytesOf(path), 'latin1') === path
  for await (const names of files.read())
    for (const name of names) {
      const path = `${root}/${name.replace(/^\.\//, '')}`
      const stats = lstatQuietly(bytesOf(path))
      if (stats?.isDirectory() === true) {
        if (isDirect(path)) await removeTree(bytesOf(path))
      } else if (stats !== undefined && stats.nlink >= linksMin && isDirect(dirname(path))) unlinkSync(bytesOf(path))
    }
}

function lstatQuietly(path: Buffer): ReturnType<typeof lstatSync> {
  try {
    return lstatSync(path, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}
