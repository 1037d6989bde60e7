/** What a kept copy of a folder was used for. Selections are digests. */
export interface CopyUse {
  readonly selection: string
  /** Selections that this copy served earlier. */
  readonly former: readonly string[]
  /** Some of the selection's paths. */
  readonly paths: readonly string[]
  readonly usedMs: number
}

/**
 * Chooses the copy that a build should update; undefined means a new one. A copy holds only the files of its last
 * build, so builds with different selections would keep evicting each other's files. A new selection (an edited
 * Dockerfile or .dockerignore) takes over the most similar copy, but a displaced selection that returns gets its own.
 * @param copies the folder's copies, with `isFree` unless a build is using one
 */
export function chooseCopy<T extends CopyUse & { readonly isFree: boolean }>(
  copies: readonly T[],
  { selection, paths }: Pick<CopyUse, 'selection' | 'paths'>,
  canAdd: boolean,
): T | undefined {
  const free = copies.filter(({ isFree }) => isFree).sort((a, b) => b.usedMs - a.usedMs)
  const same = free.find(copy => copy.selection === selection)
  if (same !== undefined) return same
  if (canAdd && copies.some(({ former }) => former.includes(selection))) return undefined
  const shared = (copy: T): number =>
    paths.length + copy.paths.length === 0 ? 1 : copy.paths.filter(path => paths.includes(path)).length
  return free.sort((a, b) => shared(b) - shared(a))[0]
}
