import type { NetnsPath } from '../../kernel/netns.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'

/**
 * Compares rules in the kernel with those that the daemon wrote. nftables lists rules in a normalized form, so the
 * expected rules are loaded into an empty namespace and listed there.
 */
export class KernelRules implements Disposable {
  readonly #kernel: Pick<NetworkKernel, 'netns' | 'nft'>
  readonly #scratch: string
  /** Cache of expected listings, keyed by table and rules, which many containers have in common. */
  readonly #listings = new Map<string, string>()

  /** @param scratch path at which a temporary namespace is created */
  constructor(kernel: Pick<NetworkKernel, 'netns' | 'nft'>, scratch: string) {
    this.#kernel = kernel
    this.#scratch = scratch
    kernel.netns.create(scratch)
  }

  /** @param table such as "ip shoal" @param rules commands that create or replace the table */
  async differences(netns: NetnsPath, table: string, rules: string): Promise<readonly RuleDifference[]> {
    const found = await this.#list(netns, table)
    // Loading waits for the kernel. Skip it for rules that are listed as written, such as each container's for DNS.
    if (withoutLayout(found) === withoutLayout(rules)) return []
    const key = `${table}\n${rules}`
    let wanted = this.#listings.get(key)
    if (wanted === undefined) {
      await this.#kernel.nft.run(this.#scratch, `flush ruleset\n${rules}`)
      this.#listings.set(key, (wanted = await this.#list(this.#scratch, table)))
    }
    return compareRules(wanted, found)
  }

  /** Differences in all tables that the rules create. */
  async allDifferences(netns: NetnsPath, rules: string): Promise<readonly RuleDifference[]> {
    const tables = new Set([...rules.matchAll(/^table (\S+ \S+) \{$/gm)].map(([, name = '']) => name))
    const differences: RuleDifference[] = []
    for (const table of tables) differences.push(...(await this.differences(netns, table, rules)))
    return differences
  }

  [Symbol.dispose](): void {
    this.#kernel.netns.remove(this.#scratch)
  }

  /** Empty if the table does not exist. */
  async #list(netns: NetnsPath, table: string): Promise<string> {
    return await this.#kernel.nft.run(netns, `list table ${table}\n`).catch(() => '')
  }
}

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

function withoutLayout(rules: string): string {
  return rules.replaceAll(/^\s+|;$/gm, '')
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
