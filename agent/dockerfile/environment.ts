import type { ImageConfig } from '../../src/api/engine/engine-json.ts'

const NONE: readonly string[] = []

/** Most instructions leave the list as it is, so it is split once. */
const SPLIT = new WeakMap<readonly string[], ReadonlyMap<string, string>>()

/** The environment of an image by name. Of two entries with one name, the later one counts. */
export function environmentOf({ Env }: ImageConfig): ReadonlyMap<string, string> {
  const entries = Env ?? NONE
  const environment = SPLIT.get(entries) ?? new Map(entries.map(splitEntry))
  SPLIT.set(entries, environment)
  return environment
}

/** Replaces entries where they stand, and appends new ones. */
export function mergedEnv(before: readonly string[], pairs: readonly (readonly [string, string])[]): readonly string[] {
  const result = [...before]
  const places = new Map(before.map((entry, at) => [splitEntry(entry)[0], at] as const).reverse())
  for (const [name, value] of pairs) {
    const at = places.get(name) ?? result.length
    places.set(name, at)
    result[at] = `${name}=${value}`
  }
  return result
}

function splitEntry(entry: string): readonly [name: string, value: string] {
  const at = entry.indexOf('=')
  return at < 0 ? [entry, ''] : [entry.slice(0, at), entry.slice(at + 1)]
}
