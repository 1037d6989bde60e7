import { opendir } from 'node:fs/promises'
import { nameOfLatin1, pathOf } from '../../engine/files/file-name.ts'
import { statOf } from './source-tree.ts'

/** Entries that are read at once, and looked at in one turn of the event loop. */
const BATCH = 128

/**
 * Whether copying `source` into `target` would replace no file with a directory, and no directory with a file. Walks
 * the target, which is usually empty.
 */
export async function hasSameKinds(source: string, target: string): Promise<boolean> {
  for await (const entry of await opendir(pathOf(target), { encoding: 'latin1', bufferSize: BATCH })) {
    const name = nameOfLatin1(entry.name)
    const isDirectory = statOf(`${source}/${name}`)?.isDirectory()
    if (isDirectory === undefined) continue
    if (isDirectory !== entry.isDirectory()) return false
    if (isDirectory && !(await hasSameKinds(`${source}/${name}`, `${target}/${name}`))) return false
  }
  return true
}
