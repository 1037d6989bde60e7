import type { FirewallDrop } from '../../../src/api/engine/network-examination.ts'
import type { NftChain, NftObject, NftRule } from '../../kernel/nft.ts'

const HOOKS: Readonly<Record<FirewallDrop['Direction'], readonly string[]>> = {
  in: ['prerouting', 'input'],
  out: ['output', 'postrouting'],
}
/** nftables allows 16 nested jumps. */
const DEPTH_MAX = 16

type Packet = Pick<FirewallDrop, 'Protocol' | 'Port' | 'Direction'>
type Verdict = 'accepted' | 'dropped' | 'undecided'
/** Undefined if the result depends on an unknown, such as the sender. */
type MatchResult = boolean | undefined

/**
 * Chains of other firewalls that drop new connections. Pure. If a rule has a condition that cannot be evaluated, such
 * as the source address, an accept is assumed to match, and a drop only if the rule names the port.
 * @param ruleset complete ruleset of a namespace
 */
export function findDrops(ruleset: readonly NftObject[], packets: readonly Packet[]): readonly FirewallDrop[] {
  const rules = new Map<string, NftRule[]>()
  for (const { rule } of ruleset)
    if (rule !== undefined) rules.set(keyOf(rule, rule.chain), [...(rules.get(keyOf(rule, rule.chain)) ?? []), rule])
  const chains = ruleset.flatMap(({ chain }) => (chain?.type === 'filter' && !isOurs(chain) ? [chain] : []))
  return packets.flatMap(packet =>
    chains
      .filter(({ hook, family }) => HOOKS[packet.Direction].includes(hook ?? '') && family !== 'ip6')
      .filter(chain => {
        const verdict = evaluateChain(chain, chain.name, { rules, packet, depth: 0 })
        return verdict === 'dropped' || (verdict === 'undecided' && chain.policy === 'drop')
      })
      .map(({ family, table, name }) => ({ ...packet, Table: `${family} ${table}`, Chain: name })),
  )
}

const keyOf = ({ family, table }: Pick<NftChain, 'family' | 'table'>, chain: string): string =>
  `${family} ${table} ${chain}`
const isOurs = ({ table }: NftChain): boolean => table.startsWith('shoal')

function evaluateChain(
  inTable: Pick<NftChain, 'family' | 'table'>,
  chain: string,
  context: {
    readonly rules: ReadonlyMap<string, readonly NftRule[]>
    readonly packet: Packet
    readonly depth: number
  },
): Verdict {
  const { rules, packet, depth } = context
  if (depth > DEPTH_MAX) return 'undecided'
  for (const { expr } of rules.get(keyOf(inTable, chain)) ?? []) {
    const conditions = expr.flatMap(each => ('match' in each || 'xt' in each ? [evaluateMatch(each, packet)] : []))
    if (conditions.includes(false)) continue
    const surelyMatches = !conditions.includes(undefined)
    const end = expr.at(-1) ?? {}
    if ('accept' in end) return 'accepted'
    if (('drop' in end || 'reject' in end) && (surelyMatches || expr.some(each => namesPort(each, packet))))
      return 'dropped'
    if ('return' in end && surelyMatches) return 'undecided'
    const target = ((end['jump'] ?? end['goto']) as { readonly target?: string } | undefined)?.target
    if (target === undefined) continue
    const verdict = evaluateChain(inTable, target, { ...context, depth: depth + 1 })
    if (verdict !== 'undecided') return verdict
    if ('goto' in end && surelyMatches) return 'undecided'
  }
  return 'undecided'
}

interface Match {
  readonly op: string
  readonly left: {
    readonly payload?: { readonly protocol?: string; readonly field?: string }
    readonly meta?: { readonly key?: string }
    readonly ct?: { readonly key?: string }
  }
  readonly right: unknown
}

function evaluateMatch(statement: Readonly<Record<string, unknown>>, packet: Packet): MatchResult {
  const match = statement['match'] as Match | undefined
  if (match === undefined) return undefined
  const { op, left, right } = match
  const { payload } = left
  const isProtocolSpecific = ['tcp', 'udp', 'icmp', 'icmpv6', 'sctp'].includes(payload?.protocol ?? '')
  if (isProtocolSpecific && payload?.protocol !== packet.Protocol) return false
  const value =
    payload?.field === 'dport'
      ? packet.Port
      : left.meta?.key === 'l4proto' || payload?.field === 'protocol'
        ? packet.Protocol
        : left.ct?.key === 'state'
          ? 'new'
          : left.meta?.key === 'iifname' && right === 'lo'
            ? 'eth0'
            : undefined
  if (value === undefined || (typeof right === 'string' && right.startsWith('@'))) return undefined
  return containsValue(right, value) !== (op === '!=')
}

function containsValue(right: unknown, value: string | number): boolean {
  if (Array.isArray(right)) return right.some(each => containsValue(each, value))
  if (typeof right !== 'object' || right === null) return right === value
  const { set, range } = right as { readonly set?: unknown; readonly range?: readonly [number, number] }
  if (range !== undefined) return typeof value === 'number' && range[0] <= value && value <= range[1]
  return set !== undefined && containsValue(set, value)
}

/**
 * Whether the statement matches on a port. Assumed for iptables' protocol extensions, which do not show their ports.
 */
function namesPort(statement: Readonly<Record<string, unknown>>, { Protocol }: Packet): boolean {
  const { payload } = (statement['match'] as Match | undefined)?.left ?? {}
  const { name = '' } = (statement['xt'] ?? {}) as { readonly name?: string }
  return payload?.field === 'dport' || [Protocol, 'multiport'].includes(name)
}
