import { lstatSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSha256 } from '../../src/system/sha256.ts'

/** The path and mode of everything below the folder, with the digest of each file. */
export function folderContents(folder: string): readonly string[] {
  const describe = (name: string): string => {
    const stat = lstatSync(join(folder, name))
    const hash = createSha256()
    if (stat.isFile()) hash.update(readFileSync(join(folder, name)))
    return `${name} ${stat.mode.toString(8)} ${hash.digest('hex')}`
  }
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort().map(describe)
}
