import { messageOf } from '../../../src/base/errors.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { NftChain, NftRule } from '../../kernel/nft.ts'
import { interfacesOf, isUnconditionalReturn, targetOf, USER_CHAIN } from './forward-chains.ts'

type Family = 4 | 6

/** Interfaces of dockerd, and ours that take their place (D-772). */
const SUCCESSORS = { docker0: 'shoal0', docker_gwbridge: 'shoal_gwbridge' }

/**
 * The iptables chain DOCKER-USER, where Docker's manual tells users to restrict their containers. Like dockerd, this
 * class creates the chain and sends all forwarded packets through it first (D-774).
 */
export class DockerUserChain {
  readonly #kernel: NetworkKernel
  readonly #families: readonly Family[]
  #rules: readonly NftRule[] = []
  #failures: readonly string[] = []

  constructor(kernel: NetworkKernel, families: readonly Family[]) {
    this.#kernel = kernel
    this.#families = families
  }

  /** Whether the user had rules in the chain at the last call of connect(). */
  get hasRules(): boolean {
    return this.#rules.length > 0
  }

  /** The IP families in which the user had rules at the last call of connect(). */
  get families(): readonly Family[] {
    return this.#families.filter(family => this.#rules.some(rule => `${rule.family} ${rule.table}` === tableOf(family)))
  }

  /** Warnings for `docker info` about rules that have no effect. */
  warnings(bridges: readonly string[]): readonly string[] {
    const named = new Set(this.#rules.flatMap(interfacesOf))
    const missed = Object.entries(SUCCESSORS).filter(
      ([dockers, ours]) => named.has(dockers) && bridges.includes(ours) && !named.has(ours),
    )
    return [
      ...(this.hasRules ? this.#failures : []).map(
        failure => `WARNING: the rules in ${USER_CHAIN} have no effect. The chain FORWARD was not changed: ${failure}`,
      ),
      ...missed.map(
        ([dockers, ours]) =>
          `WARNING: rules in ${USER_CHAIN} name the interface ${dockers}, and miss containers on ${ours}. ` +
          `Add the same rules for ${ours}.`,
      ),
    ]
  }

  /** Creates what is missing of the chain and the jump to it. @param chains all chains of the host */
  async connect(chains: readonly NftChain[]): Promise<void> {
    const rules: NftRule[] = []
    const failures: string[] = []
    for (const family of this.#families) {
      try {
        const all = await this.#rulesOf(family, chains)
        rules.push(...all.filter(rule => rule.chain === USER_CHAIN && !isUnconditionalReturn(rule)))
        if (!all.some(isJumpToUserChain)) await this.#kernel.nft.run(undefined, jumpCommands(family))
      } catch (error) {
        failures.push(messageOf(error))
      }
    }
    this.#rules = rules
    this.#failures = failures
  }

  /**
   * Deletes iptables' filter table if it holds only what connect() made. Otherwise changes nothing, so the user's rules
   * stay in effect.
   */
  async disconnect(chains: readonly NftChain[]): Promise<void> {
    for (const family of this.#families) {
      const all = chains.filter(chain => isInFilter(chain, family))
      const isOurs = ({ name, policy }: NftChain): boolean =>
        ['FORWARD', USER_CHAIN].includes(name) && policy !== 'drop'
      if (all.length !== 2 || !all.every(isOurs)) continue
      if ((await this.#rulesOf(family, chains)).every(isJumpToUserChain))
        await this.#kernel.nft.run(undefined, `delete table ${tableOf(family)}\n`)
    }
  }

  /** Lists the whole table, because libnftables 1.1.3 can crash when it lists one chain. */
  async #rulesOf(family: Family, chains: readonly NftChain[]): Promise<readonly NftRule[]> {
    if (!chains.some(chain => isInFilter(chain, family))) return []
    const objects = await this.#kernel.nft.list(undefined, `list table ${tableOf(family)}\n`)
    return objects.flatMap(({ rule }) => rule ?? [])
  }
}

/** The same objects as iptables makes, so that it can list and change them. An existing FORWARD keeps its policy. */
function jumpCommands(family: Family): string {
  const table = tableOf(family)
  return `add table ${table}
add chain ${table} ${USER_CHAIN}
add chain ${table} FORWARD { type filter hook forward priority filter; }
insert rule ${table} FORWARD counter jump ${USER_CHAIN}
`
}

function isJumpToUserChain(rule: NftRule): boolean {
  return rule.chain === 'FORWARD' && targetOf(rule) === USER_CHAIN
}

function isInFilter(chain: NftChain, family: Family): boolean {
  return `${chain.family} ${chain.table}` === tableOf(family)
}

function tableOf(family: Family): string {
  return family === 4 ? 'ip filter' : 'ip6 filter'
}
