import { ShoalError } from '../../../src/base/errors.ts'
import { readInRoot } from '../../engine/runtime/path-in-root.ts'
import type { Owner } from './copy-tree.ts'

/**
 * Reads "user" or "user:group", names or numbers, with the files of an image. For a number alone the group is the same.
 * @param isBuildkit a name alone has its own group, and unknown names are root, as with BuildKit
 * @throws `unknown-owner`
 */
export async function ownerOf(text: string, root: string, isBuildkit: boolean): Promise<Owner> {
  const [user = '', group] = text.split(':')
  const passwd = readInRoot(root, '/etc/passwd')
  const groups = readInRoot(root, '/etc/group')
  if (!isBuildkit) return { uid: idOf(user, passwd, 'user'), gid: idOf(group ?? user, groups, 'group') }
  const account = rowOf(user, passwd)
  const uid = numberIn(user) ?? Number(account?.[2] ?? 0)
  if (group === undefined) return { uid, gid: numberIn(user) ?? Number(account?.[3] ?? 0) }
  return { uid, gid: numberIn(group) ?? Number(rowOf(group, groups)?.[2] ?? 0) }
}

function idOf(name: string, file: string, what: 'user' | 'group'): number {
  const row = rowOf(name, file)
  if (row !== undefined) return Number(row[2])
  const id = numberIn(name)
  if (id !== undefined) return id
  const wanted = what === 'user' ? 'uid' : 'gid'
  throw new ShoalError(
    'invalid-argument',
    'unknown-owner',
    `unable to convert uid/gid chown string to host mapping: can't find ${wanted} for ${what} ${name}: no such ` +
      `${what}: ${name}`,
  )
}

function rowOf(name: string, file: string): readonly string[] | undefined {
  return file
    .split('\n')
    .map(line => line.split(':'))
    .find(fields => fields[0] === name && fields.length > 2)
}

function numberIn(name: string): number | undefined {
  return /^\d{1,10}$/.test(name) && Number(name) <= 0x7fffffff ? Number(name) : undefined
}
