import { lstatSync, lutimesSync, rmdirSync, unlinkSync, type Stats } from 'node:fs'
import { dirname } from 'node:path'
import { resolveInOwnRoot } from '../runtime/path-in-root.ts'

/**
 * The files and directories that the runtime will create as mount points: each target that the root lacks, and its
 * missing parents. No process may run in the root.
 * @returns paths in the root, children before their parents
 */
export function findStubs(root: string, targets: readonly string[]): readonly string[] {
  const stubs = new Set<string>()
  for (const target of targets)
    for (let path = resolved(root, target); path !== root && statOf(path) === undefined; path = dirname(path))
      stubs.add(path.slice(root.length))
  return [...stubs].sort().reverse()
}

/** Removes those that are still empty. Their parents keep their times. No process may run in the root. */
export function removeStubs(root: string, stubs: readonly string[]): void {
  for (const stub of stubs) {
    const path = `${root}${stub}`
    // The command may have put a link in the place of a parent.
    if (resolved(root, stub) !== path) continue
    const [stat, parent] = [statOf(path), statOf(dirname(path))]
    if (stat === undefined || parent === undefined) continue
    try {
      if (stat.isDirectory()) rmdirSync(path)
      else if (stat.size === 0) unlinkSync(path)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error
    }
    lutimesSync(dirname(path), parent.atimeMs / 1000, parent.mtimeMs / 1000)
  }
}

/** The root itself for a loop of links, on which nothing can be mounted. */
function resolved(root: string, path: string): string {
  try {
    return resolveInOwnRoot(root, path)
  } catch {
    return root
  }
}

function statOf(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}
