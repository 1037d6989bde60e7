import type { ImageConfig } from '../../src/api/engine/engine-json.ts'

const NONE: readonly string[] = []

/** Most instructions leave the list as it is, so it is split once. */
const SPLIT = new WeakMap<readonly string[], ReadonlyMap<string, string>>()

/** The environment of an image by name. Of two entries with one name, the later one counts. */
export function environmentOf({ Env }: ImageConfig): ReadonlyMap<string, string> {
  const entries = Env ?? NONE
  const known = SPLIT.get(entries)
  if (known !== undefined) return known
  const environment = new Map<string, string>()
  for (const entry of entries) {
    const name = nameOf(entry)
    environment.set(name, entry.slice(name.length + 1))
  }
  SPLIT.set(entries, environment)
  return environment
}

/** Replaces entries where they stand, and appends new ones. */
export function mergedEnv(config: ImageConfig, pairs: readonly (readonly [string, string])[]): readonly string[] {
  const added = new Map(pairs)
  const result = (config.Env ?? NONE).map(entry => {
    const name = nameOf(entry)
    const value = added.get(name)
    return added.delete(name) ? `${name}=${value}` : entry
  })
  for (const [name, value] of added) result.push(`${name}=${value}`)
  return result
}

function nameOf(entry: string): string {
  const at = entry.indexOf('=')
  return at < 0 ? entry : entry.slice(0, at)
}
