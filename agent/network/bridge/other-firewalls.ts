import { messageOf } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { NftChain } from '../../kernel/nft.ts'
import { FirewalldZone } from './firewalld-zone.ts'
import {
  DOCKER_ISOLATION,
  forwardTable,
  isForwardHook,
  OWN_CHAIN,
  type ForwardChain,
  type ForwardTable,
} from './forward-chains.ts'

type Family = 4 | 6

const FIREWALLD = 'firewalld'
const FAMILIES: Readonly<Record<string, readonly Family[]>> = { ip: [4], ip6: [6], inet: [4, 6] }

/**
 * Accepts the engine's bridges in other firewalls that drop forwarded packets by default, such as ufw, firewalld and
 * dockerd: a drop there overrides any accept in our tables (D-773). Our own tables still filter the packets.
 */
export class OtherFirewalls {
  readonly #kernel: NetworkKernel
  readonly #logger: Logger
  readonly #families: readonly Family[]
  /** Tables that contain OWN_CHAIN, the chain that Shoal adds to accept its bridges' packets. */
  #patchedTables: readonly ForwardTable[] = []
  /** Tables that need OWN_CHAIN but could not be changed. */
  #blockingTables: readonly ForwardTable[] = []
  readonly #zone: FirewalldZone
  /** Whether the bridges are accepted through a firewalld zone, because only firewalld may change its table. */
  #isZoned = false
  #bridges: readonly string[] = []

  /** @param options.families address families to accept */
  constructor(kernel: NetworkKernel, options: { readonly families: readonly Family[]; readonly logger: Logger }) {
    this.#kernel = kernel
    this.#families = options.families
    this.#logger = options.logger
    this.#zone = new FirewalldZone(kernel.firewalld)
  }

  /** Warnings for `docker info`: tables that drop containers' packets, and how to fix them. */
  warnings(bridges: readonly string[]): readonly string[] {
    return this.#blockingTables.map(
      table =>
        `WARNING: the firewall's table "${nameOf(table)}" drops what containers send and receive, and could not be ` +
        `changed. ${remedy(table, bridges)}`,
    )
  }

  /**
   * Inspects all firewalls of the host and updates OWN_CHAIN in those that need it. Errors in other programs' tables do
   * not stop other changes.
   * @param chains all chains of the host
   * @param bridges names of the engine's bridges; if empty, OWN_CHAIN is removed
   * @param options.isNew whether bridges may have changed since the last call
   */
  async open(
    chains: readonly NftChain[],
    bridges: readonly string[],
    options: { readonly isNew: boolean },
  ): Promise<void> {
    const patchedTables: ForwardTable[] = []
    const blockingTables: ForwardTable[] = []
    this.#bridges = bridges
    let isZoned = false
    for (const table of await this.#tables(chains)) {
      const affectsOurBridges = bridges.length > 0 && this.#familyCondition(table) !== undefined
      const dropping = affectsOurBridges ? table.chains.filter(chain => chain.isDropping) : []
      const isUpToDate =
        dropping.length > 0 ? !options.isNew && dropping.every(chain => chain.isJumpInPlace) : !table.hasOwnChain
      let failure = isUpToDate ? undefined : await this.#run(this.#commands(table, dropping, bridges))
      if (table.name === FIREWALLD && (failure !== undefined || (this.#isZoned && bridges.length === 0))) {
        // firewall-cmd is too slow to run on each change, so a reload or restart of firewalld is detected from its
        // rules.
        const hasAllBridges = !options.isNew && bridges.every(name => table.interfaces.has(name))
        failure = hasAllBridges
          ? undefined
          : await this.#zone.setInterfaces(() => this.#bridges).then(() => undefined, messageOf)
        isZoned = true
      } else if (dropping.length > 0 && failure === undefined) patchedTables.push(table)
      if (dropping.length > 0 && failure !== undefined) blockingTables.push(table)
      if (failure !== undefined)
        this.#logger.warn('a table of another firewall could not be changed', { table: nameOf(table), failure })
    }
    this.#patchedTables = patchedTables
    this.#blockingTables = blockingTables
    this.#isZoned = isZoned
  }

  /** Adds a bridge. @returns false if the tables must be inspected again: the caller must then call open() */
  async add(bridge: string): Promise<boolean> {
    if (this.#isZoned) return false
    return (
      (await this.#run(this.#patchedTables.map(table => this.#acceptCommands(table, [bridge])).join(''))) === undefined
    )
  }

  /** Rewrites OWN_CHAIN to accept only these bridges. Returns the same as add(). */
  async keep(bridges: readonly string[]): Promise<boolean> {
    if (this.#isZoned) return false
    return (
      (await this.#run(this.#patchedTables.map(table => this.#refillCommands(table, bridges)).join(''))) === undefined
    )
  }

  async #tables(chains: readonly NftChain[]): Promise<readonly ForwardTable[]> {
    const names = new Map(
      chains
        .filter(chain => isForwardHook(chain) && chain.table !== 'shoal' && chain.family in FAMILIES)
        .map(chain => [`${chain.family} ${chain.table}`, chain]),
    )
    const tables: ForwardTable[] = []
    for (const [name, { family, table }] of names) {
      try {
        tables.push(forwardTable(family, table, await this.#kernel.nft.list(undefined, `list table ${name}\n`)))
      } catch (err) {
        // The table may have been deleted in the meantime.
        this.#logger.debug('a table of another firewall could not be read', { table: name, err })
      }
    }
    return tables
  }

  /** Condition that selects the managed address families in a table; undefined if there are none. */
  #familyCondition({ family }: ForwardTable): string | undefined {
    const own = (FAMILIES[family] ?? []).filter(each => this.#families.includes(each))
    if (own.length === 0) return undefined
    return family === 'inet' && own.length === 1 ? `meta nfproto ipv${own[0] ?? 4} ` : ''
  }

  /** Commands that write OWN_CHAIN and the jumps to it, or remove both if no chain drops packets. */
  #commands(table: ForwardTable, dropping: readonly ForwardChain[], bridges: readonly string[]): string {
    const own = `chain ${nameOf(table)} ${OWN_CHAIN}\n`
    return [
      ...(dropping.length > 0 ? [`add ${own}`, this.#refillCommands(table, bridges)] : []),
      ...table.chains.flatMap(chain =>
        chain.ownRules.map(handle => `delete rule ${nameOf(table)} ${chain.name} handle ${handle}\n`),
      ),
      ...dropping.map(chain => jumpIn(table, chain)),
      ...(dropping.length > 0 ? [] : [`flush ${own}`, `delete ${own}`]),
    ].join('')
  }

  #refillCommands(table: ForwardTable, bridges: readonly string[]): string {
    return `flush chain ${nameOf(table)} ${OWN_CHAIN}\n${this.#acceptCommands(table, bridges)}`
  }

  /** Rules that accept the bridges. In iptables' tables they have a form that iptables can list. */
  #acceptCommands(table: ForwardTable, bridges: readonly string[]): string {
    const rule = `add rule ${nameOf(table)} ${OWN_CHAIN} ${this.#familyCondition(table) ?? ''}`
    return bridges
      .flatMap(name => [
        `${rule}oifname "${name}" counter accept\n`,
        // dockerd's isolation applies to the engine's bridges too.
        table.hasDockerIsolation ? `${rule}iifname "${name}" counter jump ${DOCKER_ISOLATION}\n` : '',
        `${rule}iifname "${name}" counter accept\n`,
      ])
      .join('')
  }

  /** Returns the error message, or undefined. */
  async #run(commands: string): Promise<string | undefined> {
    try {
      if (commands !== '') await this.#kernel.nft.run(undefined, commands)
      return undefined
    } catch (error) {
      return messageOf(error)
    }
  }
}

/** Appends the jump, so that the other firewall's own rules apply first. */
function jumpIn(table: ForwardTable, { name, dropsBy }: ForwardChain): string {
  const place = `rule ${nameOf(table)} ${name}`
  return dropsBy === undefined
    ? `add ${place} counter jump ${OWN_CHAIN}\n`
    : `insert ${place} handle ${dropsBy} counter jump ${OWN_CHAIN}\n`
}

function nameOf({ family, name }: ForwardTable): string {
  return `${family} ${name}`
}

function remedy(table: ForwardTable, bridges: readonly string[]): string {
  return table.name === FIREWALLD
    ? "The daemon's log says why firewall-cmd failed. Mend that, or set NftablesTableOwner=no in " +
        '/etc/firewalld/firewalld.conf and restart firewalld.'
    : `Accept there what comes from and goes to ${bridges.join(', ')}.`
}
