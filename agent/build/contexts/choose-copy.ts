/** What a kept copy of a folder was used for. Selections are digests. */
export interface CopyUse {
  readonly selection: string
  /** Those that it served before. */
  readonly former: readonly string[]
  /** Some of the selection's paths. */
  readonly paths: readonly string[]
  readonly usedMs: number
}

/**
 * The copy that a build should bring up to date; undefined for a new one. A copy has only the files of its last build,
 * so builds that select different files would take turns in sending them. An edited Dockerfile or .dockerignore
 * therefore takes over the most similar copy, and a selection that comes back after that gets one of its own.
 * @param copies of the folder, with `isFree` unless a build uses it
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
