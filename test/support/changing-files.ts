/** Changes a tree of files at random, and describes one for comparison. */
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import type { SeededRandom } from '../../src/platform/clock/seeded-random.ts'

const NAMES = ['a', 'b', '#c', 'd *', 'é\n']
const { mounts } = createLinuxKernel()

function pathsIn(folder: string): string[] {
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name)
    return [path, ...(entry.isDirectory() ? pathsIn(path) : [])]
  })
}

/** A line for each entry. Hard links show as the first name of their inode. */
export function describeTree(tree: string): readonly string[] {
  const firstNames = new Map<bigint, string>()
  const attributes = execFileSync('getfattr', ['-R', '-P', '-h', '-d', '.'], { cwd: tree, encoding: 'utf8' })
  const entries = [tree, ...pathsIn(tree).sort()].map(path => {
    const stats = fs.lstatSync(path, { bigint: true })
    if (!firstNames.has(stats.ino)) firstNames.set(stats.ino, path.slice(tree.length))
    const text = stats.isFile() ? fs.readFileSync(path, 'utf8') : stats.isSymbolicLink() ? fs.readlinkSync(path) : ''
    return [path.slice(tree.length), stats.mode, stats.uid, stats.mtimeNs, firstNames.get(stats.ino), text].join(' ')
  })
  return [...entries, ...attributes.split('\n\n').sort()]
}

/** Does what services do to their files, and what defeats a comparison by size and mtime. */
export function changer(tree: string, random: SeededRandom): (count: number) => void {
  let serial = 1_000
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)] as T
  const write = (path: string, mtime = ++serial): void => {
    fs.writeFileSync(path, String(++serial))
    fs.utimesSync(path, mtime, mtime)
  }
  return count => {
    for (let step = 0; step < count; step++) {
      const all = pathsIn(tree).sort()
      const folders = [tree, ...all.filter(path => fs.lstatSync(path).isDirectory())]
      const files = all.filter(path => fs.lstatSync(path).isFile())
      const [any, file, fresh] = [
        pick<string | undefined>(all),
        pick<string | undefined>(files),
        join(pick(folders), pick(NAMES)),
      ]
      const create = (make: () => void) => (): void => {
        if (file?.startsWith(fresh) === true || any?.startsWith(fresh) === true) return
        fs.rmSync(fresh, { recursive: true, force: true })
        make()
      }
      const creations = [create(() => write(fresh)), create(() => fs.mkdirSync(fresh))]
      if (any === undefined || file === undefined) pick(creations)()
      else
        pick([
          ...creations,
          ...creations,
          create(() => fs.linkSync(file, fresh)),
          create(() => fs.symlinkSync(`/nowhere/${++serial}`, fresh)),
          create(() => fresh.startsWith(any) || fs.renameSync(any, fresh)),
          () => write(file),
          () => write(file, fs.statSync(file).mtimeMs / 1000),
          () => fs.rmSync(file),
          () => fs.lchownSync(pick([tree, any]), ++serial, 0),
          () => mounts.setAttribute(pick([file, ...folders]), 'user.note', Buffer.from(String(++serial))),
        ])()
    }
  }
}
