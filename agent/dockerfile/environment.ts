import type { ImageConfig } from '../../src/api/engine/engine-json.ts'

/** An image's environment variables by name. For a duplicate name, the later entry wins. */
export function environmentOf({ Env }: ImageConfig): ReadonlyMap<string, string> {
  const environment = new Map<string, string>()
  for (const entry of Env ?? []) {
    const name = nameOf(entry)
    environment.set(name, entry.slice(name.length + 1))
  }
  return environment
}

/** Replaces entries where they stand, and appends new ones. */
export function mergedEnv(config: ImageConfig, pairs: readonly (readonly [string, string])[]): readonly string[] {
  const added = new Map(pairs)
  const result = (config.Env ?? []).map(entry => {
    const name = nameOf(entry)
    const value = added.get(name)
    return added.delete(name) ? `${name}=${value}` : entry
  })
  for (const [name, value] of added) result.push(`${name}=${value}`)
  return result
}

/** "A=b" -> "A" */
export function nameOf(entry: string): string {
  const at = entry.indexOf('=')
  return at < 0 ? entry : entry.slice(0, at)
}
