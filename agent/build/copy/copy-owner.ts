import { ShoalError } from '../../../src/base/errors.ts'
import { readInRoot } from '../../engine/runtime/path-in-root.ts'
import type { Dialect } from '../dialect.ts'

export interface Owner {
  readonly uid: number
  readonly gid: number
}

export const ROOT: Owner = { uid: 0, gid: 0 }

/**
 * Resolves "user" or "user:group" (names or numbers) with the image's /etc/passwd and /etc/group. A uid alone is also
 * the gid; a name alone gets its primary group. An unknown user is root, and an unknown group is ignored. With
 * `copiesAsRoot` (the classic builder), the group defaults to the one named like the user.
 * @throws `unknown-owner` for unknown names if `copiesAsRoot` is set
 */
export function ownerOf(text: string, root: string, { copiesAsRoot }: Pick<Dialect, 'copiesAsRoot'>): Owner {
  const [user = '', group] = text.split(/:(.*)/s)
  const read = (name: string): string => readInRoot(root, `/etc/${name}`)
  if (copiesAsRoot) return { uid: idOf(user, read('passwd'), 'user'), gid: idOf(group ?? user, read('group'), 'group') }
  const id = fixedId(user)
  const account = id === undefined ? rowOf(user, read('passwd')) : undefined
  const uid = id ?? numberIn(account?.[2] ?? '') ?? 0
  const defaultGid = id ?? numberIn(account?.[3] ?? '') ?? 0
  if (group === undefined) return { uid, gid: defaultGid }
  return { uid, gid: fixedId(group) ?? numberIn(rowOf(group, read('group'))?.[2] ?? '') ?? defaultGid }
}

/** Whether a --chown value has names that must be looked up in the image's /etc/passwd or /etc/group. */
export function hasNames(text: string): boolean {
  return text.split(/:(.*)/s, 2).some(name => fixedId(name) === undefined)
}

function fixedId(name: string): number | undefined {
  return name === 'root' ? 0 : numberIn(name)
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
    .map(line => line.trim().split(':'))
    .find(fields => fields[0] === name && fields.length > 2)
}

function numberIn(name: string): number | undefined {
  return /^\d{1,10}$/.test(name) && Number(name) <= 0x7fffffff ? Number(name) : undefined
}
