import type { NftChain, NftObject, NftRule } from '../../kernel/nft.ts'

/** Chain in other firewalls' tables that accepts packets from and to the engine's bridges. */
export const OWN_CHAIN = 'SHOAL-FORWARD'

/** Chain for the user's own rules about containers. */
export const USER_CHAIN = 'DOCKER-USER'

/** dockerd's chain that isolates its bridges from each other. */
export const DOCKER_ISOLATION = 'DOCKER-ISOLATION-STAGE-2'

/** A table of another firewall. */
export interface ForwardTable {
  readonly family: string
  readonly name: string
  /** Base chains of the forward hook. */
  readonly chains: readonly ForwardChain[]
  readonly hasOwnChain: boolean
  readonly hasDockerIsolation: boolean
  /** Interface names that the table's rules match on. */
  readonly interfaces: ReadonlySet<unknown>
}

export interface ForwardChain {
  readonly name: string
  /** Packets that match no rule are dropped, by the chain's policy or by an unconditional rule. */
  readonly isDropping: boolean
  /**
   * Handle of the unconditional rule that accepts or drops otherwise unmatched packets; absent if the policy decides.
   */
  readonly dropsBy?: number
  /** Handles of rules that jump to OWN_CHAIN. */
  readonly ownRules: readonly number[]
  /** The jump to OWN_CHAIN is the last rule before the drop. */
  readonly isJumpInPlace: boolean
}

/** Verdict for a packet that matches no conditional rule; `by` is the rule that decides. */
interface DefaultVerdict {
  readonly outcome: 'accepted' | 'dropped' | 'undecided'
  readonly by?: NftRule
}

const UNDECIDED: DefaultVerdict = { outcome: 'undecided' }
/** Statements without a verdict, including iptables modules. */
const NEUTRAL = ['counter', 'log', 'mangle', 'comment']
const NEUTRAL_MATCHES = ['comment']
/** The kernel limits jumps to 16 levels. */
const DEPTH_MAX = 16

/** Pure. @param objects the table's contents, as nftables lists them */
export function forwardTable(family: string, name: string, objects: readonly NftObject[]): ForwardTable {
  const chains = objects.flatMap(({ chain }) => chain ?? [])
  const rules = new Map<string, NftRule[]>(chains.map(({ name }) => [name, []]))
  for (const { rule } of objects) if (rule !== undefined) rules.get(rule.chain)?.push(rule)
  return {
    family,
    name,
    chains: chains.filter(isForwardHook).map(chain => describe(chain, rules)),
    hasOwnChain: rules.has(OWN_CHAIN),
    hasDockerIsolation: name === 'filter' && rules.has(DOCKER_ISOLATION),
    interfaces: new Set(objects.flatMap(({ rule }) => (rule === undefined ? [] : interfacesOf(rule)))),
  }
}

/** Interface names that the rule matches on. */
export function interfacesOf({ expr }: NftRule): readonly unknown[] {
  return expr.flatMap(({ match }) => {
    const { left, right } = (match ?? {}) as { left?: { meta?: { key?: string } }; right?: unknown }
    return left?.meta?.key === 'iifname' || left?.meta?.key === 'oifname' ? [right] : []
  })
}

export function isForwardHook({ hook, type }: NftChain): boolean {
  return hook === 'forward' && type === 'filter'
}

function describe(chain: NftChain, rules: ReadonlyMap<string, readonly NftRule[]>): ForwardChain {
  const all = rules.get(chain.name) ?? []
  const ownJumps = all.filter(rule => targetOf(rule) === OWN_CHAIN)
  const { outcome, by } = defaultVerdictOf(chain.name, rules, 0)
  const end = by === undefined ? all.length : all.indexOf(by)
  return {
    name: chain.name,
    isDropping: outcome === 'dropped' || (outcome === 'undecided' && chain.policy === 'drop'),
    ...(by === undefined ? {} : { dropsBy: by.handle }),
    ownRules: ownJumps.map(rule => rule.handle),
    isJumpInPlace: ownJumps.length === 1 && all.indexOf(ownJumps[0] as NftRule) === end - 1,
  }
}

function defaultVerdictOf(
  chain: string,
  rules: ReadonlyMap<string, readonly NftRule[]>,
  depth: number,
): DefaultVerdict {
  // A drop in USER_CHAIN is meant for containers, so OWN_CHAIN must not get ahead of it.
  if (depth > DEPTH_MAX || chain === OWN_CHAIN || chain === USER_CHAIN) return UNDECIDED
  for (const rule of rules.get(chain) ?? []) {
    const verdict = verdictOf(rule)
    if (verdict === undefined) continue
    if (verdict === 'return') return UNDECIDED
    if (verdict === 'accepted' || verdict === 'dropped') return { outcome: verdict, by: rule }
    const { outcome } = defaultVerdictOf(verdict.target, rules, depth + 1)
    if (outcome !== 'undecided') return { outcome, by: rule }
    if (verdict.isFinal) return UNDECIDED
  }
  return UNDECIDED
}

type Verdict = 'accepted' | 'dropped' | 'return' | { readonly target: string; readonly isFinal: boolean }

/** Verdict of an unconditional rule; undefined if it has conditions or no verdict. */
function verdictOf(rule: NftRule): Verdict | undefined {
  const [statement, ...more] = rule.expr.filter(each => !isNeutral(each))
  if (statement === undefined || more.length > 0) return undefined
  if ('accept' in statement) return 'accepted'
  if ('drop' in statement || 'reject' in statement || xtOf(statement)?.name === 'REJECT') return 'dropped'
  if ('return' in statement) return 'return'
  const target = targetOf(rule)
  return target === undefined ? undefined : { target, isFinal: 'goto' in statement }
}

/** dockerd puts such a rule at the end of USER_CHAIN. */
export function isUnconditionalReturn(rule: NftRule): boolean {
  return verdictOf(rule) === 'return'
}

export function targetOf(rule: NftRule): string | undefined {
  const statement = rule.expr.find(each => 'jump' in each || 'goto' in each)
  return ((statement?.['jump'] ?? statement?.['goto']) as { readonly target?: string } | undefined)?.target
}

function isNeutral(statement: Readonly<Record<string, unknown>>): boolean {
  const xt = xtOf(statement)
  if (xt === undefined) return NEUTRAL.some(name => name in statement)
  return xt.type === 'match' ? NEUTRAL_MATCHES.includes(xt.name ?? '') : xt.name !== 'REJECT'
}

/** A statement that comes from an iptables extension (xtables). */
function xtOf(
  statement: Readonly<Record<string, unknown>>,
): { readonly type?: string; readonly name?: string } | undefined {
  return 'xt' in statement ? (statement['xt'] ?? {}) : undefined
}
