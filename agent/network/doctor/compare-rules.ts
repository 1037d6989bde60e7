/** A chain, set or map that differs from what the daemon wrote. */
export interface RuleDifference {
  /** Kind and name, such as "chain forward". */
  readonly part: string
  /** Expected contents; empty if the part should not exist. */
  readonly wanted: string
  readonly found: string
}

/**
 * Compares two tables in nftables' own format. Pure. The order of chains and elements is ignored, as are elements that
 * packets add.
 */
export function compareRules(wanted: string, found: string): readonly RuleDifference[] {
  const [before, after] = [parseListing(wanted), parseListing(found)]
  return [...new Set([...before.keys(), ...after.keys()])]
    .map(part => ({ part, wanted: before.get(part) ?? '', found: after.get(part) ?? '' }))
    .filter(difference => difference.wanted !== difference.found)
}

function parseListing(listing: string): ReadonlyMap<string, string> {
  const found = new Map<string, string>()
  for (const [, name = '', body = ''] of listing.matchAll(/^\t(\w+ \S+) \{\n(.*?)^\t\}/gms))
    found.set(
      name,
      body.replace(/\s*elements = \{(.*?)\}\s*$/s, (_, elements: string) =>
        /^\s*flags .*\bdynamic\b/m.test(body) ? '\n' : `\n${sorted(elements)}\n`,
      ),
    )
  return found
}

function sorted(elements: string): string {
  return elements
    .split(',')
    .map(element => element.trim())
    .sort()
    .join(', ')
}
