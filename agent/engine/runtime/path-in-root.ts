import { lstatSync, readFileSync, readlinkSync, statSync } from 'node:fs'
import { lchown, lstat, mkdir, readlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import { makeDirectory } from '../../disk/durable-file.ts'
import type { Owner } from '../../kernel/id-mapping.ts'

const SYMLINKS_MAX = 40
const TEXT_BYTES_MAX = 8 * 1024 * 1024

/**
 * Resolves a container path to a host path. Follows symbolic links as the container would, never out of the root. Keeps
 * missing parts as written. No process may run in the root, or links could change between the check and the use.
 */
export async function resolveInRoot(root: string, path: string): Promise<string> {
  const walk = follow(root, path)
  let step = walk.next()
  while (step.done !== true) step = walk.next(await linkTarget(step.value))
  return step.value
}

/**
 * The same in a container's own root file system, which lies on this host's disk and answers at once: a start resolves
 * dozens of paths, and each call on another thread takes many times as long.
 */
export function resolveInOwnRoot(root: string, path: string): string {
  const walk = follow(root, path)
  let step = walk.next()
  while (step.done !== true) step = walk.next(linkTargetNow(step.value))
  return step.value
}

/** Asks for the target of each file that may be a link. */
function* follow(root: string, path: string): Generator<string, string, string | undefined> {
  let todo = path.split('/')
  let done: string[] = []
  for (let links = 0; todo.length > 0;) {
    const [part = '', ...rest] = todo
    todo = rest
    if (part === '' || part === '.') continue
    if (part === '..') {
      done = done.slice(0, -1)
      continue
    }
    const target = yield join(root, ...done, part)
    if (target === undefined) {
      done.push(part)
      continue
    }
    if (++links > SYMLINKS_MAX)
      throw new ShoalError(
        'invalid-argument',
        'too-many-symlinks',
        `${path} in the container leads through more than ${SYMLINKS_MAX} symbolic links`,
      )
    if (target.startsWith('/')) done = []
    todo = [...target.split('/'), ...todo]
  }
  return join(root, ...done)
}

async function linkTarget(path: string): Promise<string | undefined> {
  try {
    return (await lstat(path)).isSymbolicLink() ? await readlink(path) : undefined
  } catch {
    return undefined
  }
}

function linkTargetNow(path: string): string | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true ? readlinkSync(path) : undefined
  } catch {
    return undefined
  }
}

/** Reads a text file in the root; "" when it does not exist, or is a pipe or far too large. */
export function readInRoot(root: string, path: string): string {
  try {
    const at = resolveInOwnRoot(root, path)
    const stat = statSync(at)
    return stat.isFile() && stat.size <= TEXT_BYTES_MAX ? readFileSync(at, 'utf8') : ''
  } catch {
    return ''
  }
}

/** Creates a directory and its parents, owned by root or `owner`. @throws `bad-working-directory` (invalid-argument) */
export async function makeDirectoryInRoot(root: string, path: string, owner?: Owner): Promise<void> {
  const target = await resolveInRoot(root, path)
  const first = await mkdir(target, { recursive: true, mode: 0o755 }).catch(async (error: NodeJS.ErrnoException) => {
    // mkdir's `recursive` also fails with ENOENT on a full disk.
    if (error.code === 'ENOENT') {
      await makeDirectory(target, 0o755)
      return target
    }
    if (error.code !== 'EEXIST' && error.code !== 'ENOTDIR') throw error
    throw new ShoalError('invalid-argument', 'bad-working-directory', `Cannot mkdir: ${path} is not a directory`, {
      cause: error,
    })
  })
  if (first === undefined || owner === undefined) return
  for (let made = target; made.length >= first.length; made = dirname(made)) await lchown(made, owner.uid, owner.gid)
}
