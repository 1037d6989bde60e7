import { chmodSync, lchownSync, lstatSync, lutimesSync, mkdirSync, rmdirSync, unlinkSync, type Stats } from 'node:fs'
import { dirname } from 'node:path'
import type { Owner } from '../../kernel/id-mapping.ts'
import { resolveInOwnRoot } from '../runtime/path-in-root.ts'

/**
 * The files and directories that the runtime creates as mount points: each target that the root lacks, and its missing
 * parents. No process may run in the root during any call.
 */
export class MountStubs {
  readonly #root: string
  /** Paths in the root, children before their parents. */
  readonly #stubs: readonly string[]
  /** The stubs' ancestor directories that already exist, in the same order. */
  readonly #parents: readonly (readonly [path: string, stat: Stats])[]

  /** Records which targets are missing. Must run before the step starts. */
  constructor(root: string, targets: readonly string[]) {
    const found = new Map<string, Stats | undefined>()
    for (const target of targets.map(each => resolved(root, each)).filter(path => statOf(path) === undefined))
      for (let path = target; path !== root; path = dirname(path)) found.set(path.slice(root.length), statOf(path))
    const paths = [...found].sort(([a], [b]) => b.length - a.length)
    this.#root = root
    this.#stubs = paths.flatMap(([path, stat]) => (stat === undefined ? [path] : []))
    this.#parents = paths.flatMap(([path, stat]) => (stat === undefined ? [] : [[path, stat] as const]))
  }

  /**
   * Creates /dev and the mount points' missing parent directories before crun does: it would set their sticky bit, and
   * they may outlive the build step.
   * @param owner the host ids of the step's root user
   */
  makeParents(owner: Owner | undefined): void {
    const parents = new Set(this.#stubs.map(stub => dirname(stub)))
    for (const name of ['/dev', ...this.#stubs.filter(stub => parents.has(stub)).reverse()]) {
      const path = `${this.#root}${name}`
      // If the parent is not a directory, leave it to the runtime to report the error.
      if (statOf(path) !== undefined || statOf(dirname(path))?.isDirectory() !== true) continue
      mkdirSync(path)
      chmodSync(path, 0o755)
      if (owner !== undefined) lchownSync(path, owner.uid, owner.gid)
    }
  }

  /** Removes the stubs that are still empty. Their parents keep their timestamps. */
  remove(): void {
    for (const stub of this.#stubs) {
      const [path, stat] = statWithoutSymlinks(this.#root, stub)
      const parent = statOf(dirname(path))
      if (stat === undefined || parent === undefined) continue
      if (stat.isDirectory()) removeIfEmpty(path)
      else if (stat.size === 0) unlinkSync(path)
      lutimesSync(dirname(path), parent.atimeMs / 1000, parent.mtimeMs / 1000)
    }
  }

  /**
   * Removes parent directories that overlayfs copied up only to hold stubs.
   * @param upper the overlay's upper directory, unmounted
   */
  removeCopies(upper: string): void {
    for (const [parent, { mode, uid, gid }] of this.#parents) {
      const [path, stat] = statWithoutSymlinks(upper, parent)
      if (stat?.isDirectory() === true && stat.mode === mode && stat.uid === uid && stat.gid === gid)
        removeIfEmpty(path)
    }
  }
}

/** The permissions of a directory in the root, which a tmpfs on it gets; undefined when there is none. */
export function modeAt(root: string, target: string): number | undefined {
  const stat = statOf(resolved(root, target))
  return stat?.isDirectory() === true ? stat.mode & 0o7777 : undefined
}

/** A file's host path and stat. The stat is undefined if the command has put a symlink in the path. */
function statWithoutSymlinks(root: string, name: string): readonly [path: string, stat: Stats | undefined] {
  const path = `${root}${name}`
  return [path, resolved(root, name) === path ? statOf(path) : undefined]
}

function removeIfEmpty(directory: string): void {
  try {
    rmdirSync(directory)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error
  }
}

/** Resolves a path in the root. Returns the root itself for a symlink loop, on which nothing can be mounted. */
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
