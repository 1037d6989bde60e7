import type { Named, Texts } from '../model-parts.ts'

/** Finds a cycle, and returns its names with the first repeated at the end; undefined without one. */
export function findCycle(next: Named<Texts>): Texts | undefined {
  const done = new Set<string>()
  for (const start of Object.keys(next)) {
    /** Depth-first path from `start`, with the remaining edges of each name. */
    const trail = [{ name: start, rest: (next[start] ?? []).values() }]
    const positions = new Map([[start, 0]])
    for (let last = trail.at(-1); last !== undefined; last = trail.at(-1)) {
      const name = done.has(last.name) ? undefined : last.rest.next().value
      if (name === undefined) {
        done.add(last.name)
        positions.delete(last.name)
        trail.pop()
        continue
      }
      const at = positions.get(name)
      if (at !== undefined) return [...trail.slice(at).map(each => each.name), name]
      positions.set(name, trail.length)
      trail.push({ name, rest: (next[name] ?? []).values() })
    }
  }
  return undefined
}
