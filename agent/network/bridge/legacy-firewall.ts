import type { LegacyFilter, LegacyInterface, LegacyRule, LegacyTables } from '../../kernel/host-firewalls.ts'
import { USER_CHAIN } from './forward-chains.ts'

const COMMANDS = { 4: 'iptables-legacy', 6: 'ip6tables-legacy' } as const
/** Limit for nested chains, which are not deeper in practice. The kernel refuses loops. */
const DEPTH_MAX = 100

/**
 * Warnings about bridges whose packets `iptables-legacy` drops and about user rules that it skips, with commands to fix
 * them. The daemon does not change these tables: the kernel replaces each as a whole, which would race with other
 * programs.
 */
export function legacyWarnings(
  tables: LegacyTables,
  bridges: Readonly<Record<4 | 6, readonly string[]>>,
): readonly string[] {
  return ([4, 6] as const).flatMap(family => {
    const filter = bridges[family].length === 0 ? undefined : tables.filter(family)
    if (filter === undefined) return []
    const blockedBridges = bridges[family].filter(bridge => dropsForwarded(filter, bridge))
    const command = COMMANDS[family]
    const dropping =
      `WARNING: the chain FORWARD of ${command} drops what containers send and receive on ` +
      `${blockedBridges.join(', ')}. ` +
      `Accept it: for i in ${blockedBridges.join(' ')}; do ${command} -I FORWARD -i $i -j ACCEPT; ` +
      `${command} -I FORWARD -o $i -j ACCEPT; done` +
      (filter.chains?.has(USER_CHAIN) === true ? `; ${command} -I FORWARD -j ${USER_CHAIN}` : '')
    const unused =
      `WARNING: the rules in the chain ${USER_CHAIN} of ${command} have no effect. ` +
      `Lead packets there at each boot: ${command} -I FORWARD -j ${USER_CHAIN}`
    return [...(blockedBridges.length > 0 ? [dropping] : []), ...(hasUnusedRules(filter) ? [unused] : [])]
  })
}

/** Whether the user has rules in USER_CHAIN although no rule jumps to that chain. */
function hasUnusedRules({ rules, chains }: LegacyFilter): boolean {
  const start = chains?.get(USER_CHAIN)
  const first = start === undefined ? undefined : rules[start]
  if (first === undefined || rules.some(({ verdict }) => verdict === start)) return false
  return first.verdict !== 'return' || first.hasOtherConditions || first.from.name !== '' || first.to.name !== ''
}

/** Whether the chain drops a new connection from or to this bridge. Rules with further conditions are ignored. Pure. */
export function dropsForwarded({ rules, forward }: LegacyFilter, bridge: string): boolean {
  return [
    { from: bridge, to: undefined },
    { from: undefined, to: bridge },
  ].some(packet => evaluateChain(rules, forward, packet, 0) === 'drop')
}

/**
 * A simulated packet's input and output interfaces. Undefined stands for some interface other than the engine's
 * bridges, and matches only rules that apply to every interface.
 */
interface Packet {
  readonly from: string | undefined
  readonly to: string | undefined
}

function evaluateChain(
  rules: readonly LegacyRule[],
  start: number,
  packet: Packet,
  depth: number,
): 'accept' | 'drop' | 'return' {
  if (depth > DEPTH_MAX) return 'return'
  for (const { from, to, hasOtherConditions, verdict } of rules.slice(start)) {
    if (hasOtherConditions || verdict === 'next' || !matches(from, packet.from) || !matches(to, packet.to)) continue
    if (typeof verdict !== 'number') return verdict
    const outcome = evaluateChain(rules, verdict, packet, depth + 1)
    if (outcome !== 'return') return outcome
  }
  return 'return'
}

function matches({ name, isInverted }: LegacyInterface, actual: string | undefined): boolean {
  if (name === '' || name === '+') return true
  if (actual === undefined) return false
  const isSame = name.endsWith('+') ? actual.startsWith(name.slice(0, -1)) : actual === name
  return isSame !== isInverted
}
