import satisfies from 'semver/functions/satisfies.js'
import { versionOfTag } from './version-tags.ts'

/** Whether the first three numbers of a tag are in a range, which has the syntax of npm. */
export function isInRange(tag: string, range: string): boolean {
  const version = versionOfTag(tag)
  return version !== undefined && satisfies(version.release, range)
}
