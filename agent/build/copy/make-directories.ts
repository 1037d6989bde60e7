import { constants, lstatSync } from 'node:fs'
import { chmod, lchown, mkdir } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import type { Owner } from './copy-owner.ts'
import { statOf } from './source-tree.ts'

const SET_GID = 0o2000

export interface NewDirectories {
  /** Undefined: root, with the group of a parent that has the set-group-id bit. */
  readonly owner: Owner | undefined
  /** 755 by default. The setuid, setgid and sticky bits are ignored. */
  readonly permissions?: number | undefined
}

/**
 * Creates a directory and its parents; existing ones stay unchanged.
 * @returns the directories that it created
 * @throws `not-a-directory`
 */
export async function makeDirectories(path: string, options: NewDirectories): Promise<readonly string[]> {
  const found = statOf(path)
  if (found?.isDirectory() === true) return []
  if (found !== undefined) throw new ShoalError('invalid-argument', 'not-a-directory', `mkdir ${path}: not a directory`)
  const createdParents = await makeDirectories(dirname(path), options)
  const permissions = (options.permissions ?? 0o755) & 0o777
  await mkdir(pathOf(path), { mode: permissions })
  const mode = lstatSync(pathOf(path)).mode & ~constants.S_IFMT
  // mkdir(2) applies the umask.
  if ((mode & 0o777) !== permissions) await chmod(pathOf(path), permissions | (mode & SET_GID))
  if (options.owner !== undefined) await lchown(pathOf(path), options.owner.uid, options.owner.gid)
  return [...createdParents, path]
}
