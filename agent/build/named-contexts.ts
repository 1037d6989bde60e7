import type { NamedContext } from '../../src/api/engine/build-request.ts'
import { parseReference, referenceKey } from '../../src/api/engine/image-reference.ts'

/** Names that always mean the build's own context and an empty image. */
const RESERVED: readonly string[] = ['context', 'scratch']

/**
 * Finds the `--build-context` that overrides a name: a stage's, or the image of a FROM, COPY --from or RUN
 * --mount=from. Image names match with or without `docker.io/library/` and `:latest`.
 * @param platform such as "linux/arm64", for which `NAME::linux/arm64` takes precedence over NAME
 */
export function findNamedContext(
  contexts: ReadonlyMap<string, NamedContext> | undefined,
  name: string,
  platform = '',
): NamedContext | undefined {
  if (contexts === undefined || contexts.size === 0 || RESERVED.includes(name.toLowerCase())) return undefined
  const wanted = keyOf(name)
  const matching = (suffix: string): NamedContext | undefined =>
    [...contexts].find(
      ([key]) => key.endsWith(suffix) && keyOf(key.slice(0, key.length - suffix.length)) === wanted,
    )?.[1]
  return (platform === '' ? undefined : matching(`::${platform}`)) ?? matching('')
}

function keyOf(name: string): string {
  try {
    return referenceKey(parseReference(name))
  } catch {
    return name
  }
}
