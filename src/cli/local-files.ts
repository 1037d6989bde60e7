/** Handles differences between the local file system, as on Windows, and that of images and containers. */
import { lstatSync, symlinkSync } from 'node:fs'
import path, { type PlatformPath } from 'node:path'
import { errnoOf } from './file-error.ts'

/** A platform's path functions: `path.posix`, `path.win32`, or `path` for this computer. */
export type PathRules = Pick<PlatformPath, 'basename' | 'dirname' | 'isAbsolute' | 'relative' | 'sep'>

const PERMISSIONS = 0o777
/** On Windows, `\` and `:` are path syntax, trailing dots and spaces are dropped, and device names are reserved. */
const INVALID_WINDOWS_NAME = /[\\:*?"<>|\0-\x1f]|[. ]$|^(con|prn|aux|nul|com\d|lpt\d) *(\.|$)/i

export function withSlashes(text: string, rules: PathRules = path): string {
  return text.replaceAll(rules.sep, '/')
}

/** The path of `inner` relative to `folder`, with slashes; undefined if it is outside, as on another drive. */
export function pathWithin(folder: string, inner: string, rules: PathRules = path): string | undefined {
  const relativePath = rules.relative(folder, inner)
  return rules.isAbsolute(relativePath) || relativePath.split(rules.sep)[0] === '..'
    ? undefined
    : withSlashes(relativePath, rules)
}

/**
 * The Linux mode for a local file. Windows has no executable bit, so there, as with docker, every file becomes
 * executable, and only its owner may write.
 */
export function linuxMode(mode: number, rules: PathRules = path): number {
  return rules.sep === '/' ? mode : (mode & ~PERMISSIONS) | (mode & 0o755) | 0o111
}

/** Whether a Linux file name is also valid on this computer. */
export function isValidLocalName(name: string, rules: PathRules = path): boolean {
  return rules.sep === '/' || !INVALID_WINDOWS_NAME.test(name)
}

/** Creates a symbolic link. @returns a warning if the link was skipped, which happens only on Windows */
export function makeLink(target: string | Buffer, localPath: string | Buffer): string | undefined {
  if (process.platform !== 'win32') return void symlinkSync(target, localPath)
  // Windows would log in to the server of a target such as //HOST/SHARE.
  if (/^\/\/|[\\:]/.test(String(target)))
    return `skipped ${String(localPath)}: its target means another place on Windows`
  try {
    symlinkSync(String(target), String(localPath))
    if (lstatSync(localPath, { throwIfNoEntry: false }) !== undefined) return undefined
  } catch (error) {
    if (errnoOf(error) !== 'EPERM') throw error
  }
  return `skipped ${String(localPath)}: Windows makes symbolic links only in Developer Mode`
}

/** Detects files of one transfer whose names collide on a case-insensitive file system. */
export class CaseClashes {
  readonly #pathsByFoldedName = new Map<string, string>()

  /** Records a file before it is written. @returns an error message if it would overwrite an earlier one */
  add(localPath: string): string | undefined {
    const folded = localPath.normalize().toLowerCase()
    const earlier = this.#pathsByFoldedName.get(folded)
    this.#pathsByFoldedName.set(folded, localPath)
    if (earlier === undefined || earlier === localPath) return undefined
    const [first, second] = [earlier, localPath].map(
      each => lstatSync(each, { bigint: true, throwIfNoEntry: false })?.ino,
    )
    if (first === undefined || first !== second) return undefined
    return `${earlier} and ${localPath} would be one file on this computer`
  }
}
