import { posix } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import type { PathRules } from '../local-files.ts'

/** Undefined for a missing path. */
export type PathKind = 'folder' | 'file' | undefined

/**
 * Resolves a copy's destination as cp does: into an existing folder under the source's name, else under the target's
 * name.
 * @param target a trailing slash means that it must be a folder
 * @param source its name is `.` for the content of a folder
 * @param rules the path rules of the target's platform
 * @returns an existing folder, and the name in it; `.` for the folder itself
 * @throws ShoalError `copy-refused`
 */
export async function copyTarget(
  target: string,
  source: { readonly name: string; readonly kind: PathKind },
  kindOf: (path: string) => Promise<PathKind>,
  rules: PathRules = posix,
): Promise<{ readonly folder: string; readonly name: string }> {
  const kind = await kindOf(target)
  if (kind === 'folder') return { folder: target, name: source.name }
  if (kind === 'file' && source.kind === 'folder')
    throw copyRefused(`${target} is a file: a folder cannot be copied to it`)
  if (target.endsWith(rules.sep) && source.kind !== 'folder') throw copyRefused(`there is no folder ${target}`)
  const folder = rules.dirname(target)
  if ((await kindOf(folder)) !== 'folder') throw copyRefused(`there is no folder ${folder}`)
  return { folder, name: rules.basename(target) }
}

export function copyRefused(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'copy-refused', message)
}
