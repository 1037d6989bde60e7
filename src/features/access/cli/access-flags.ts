import type { GateJson } from '../../../api/engine/access-json.ts'
import { isInScope } from '../../../api/swarm/stack-scope.ts'
import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { texts, type Flag } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'

export const STACK_FLAG = { stack: texts("A stack that may be deployed; it may end in *, as 'shop-*' for previews") }

/** A duration flag for a credential's lifetime. Its value is in seconds. */
export function lifetimeFlag(what: string, initial: string): Flag<number> {
  const read = (given: string): number | undefined => {
    const ns = parseDurationWithDaysNs(given.trim())
    return ns === undefined ? undefined : Math.ceil(ns / 1e9)
  }
  const help = `Time until ${what} (default ${initial})`
  return { value: 'duration', help, initial: read(initial) ?? 0, read, rule: 'a duration such as 12h or 30d' }
}

/** Flattens the values of a flag that can be repeated or comma-separated. */
export function splitCommas(values: readonly string[]): readonly string[] {
  return values.flatMap(value => value.split(',').map(each => each.trim()))
}

/** Parses NAME=VALUE flags. @param at which "=" to split at, since group names and claim values may contain "=" */
export function parsePairs(flag: string, values: readonly string[], at: 'first' | 'last'): Record<string, string> {
  const pairs = new Map<string, string>()
  for (const value of values) {
    const place = at === 'first' ? value.indexOf('=') : value.lastIndexOf('=')
    const name = value.slice(0, place).trim()
    if (place < 0) throw badUsage(`${flag} ${value}: write NAME=VALUE`)
    if (pairs.has(name)) throw badUsage(`${flag} has ${name} twice`)
    pairs.set(name, value.slice(place + 1).trim())
  }
  return Object.fromEntries(pairs)
}

/** Returns the cluster's HTTPS address for use in examples. If there is none, warns and returns a placeholder. */
export function originOrWarn(context: CliContext, { Origin }: GateJson): string {
  if (Origin !== '') return Origin
  printError(
    context,
    'This manager knows of no HTTPS address for the cluster. Give it one: shoal swarm update --dashboard HOST',
  )
  return 'https://HOST'
}

/** Prints the stacks that wildcards match, since a pattern meant for previews also matches others with that prefix. */
export async function warnOfWildcardStacks(context: CliContext, patterns: readonly string[]): Promise<void> {
  const wildcards = patterns.filter(pattern => pattern.endsWith('*'))
  if (wildcards.length === 0) return
  const stacks = await context.api().get('/shoal/stacks')
  const matched = stacks.map(({ Name }) => Name).filter(name => isInScope(wildcards, name))
  const now = matched.length === 0 ? 'No such stack exists yet' : `These exist now: ${matched.join(', ')}`
  printError(context, `${wildcards.join(', ')} admits every stack whose name begins so, not only previews. ${now}.`)
}
