import { isDeepStrictEqual } from 'node:util'
import { hasCode } from '../../../src/base/errors.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { changeReplyRoutes, changeReplyRules, noReplyRules, replyRules, type ReplyPaths } from './reply-paths.ts'

/**
 * Programs reply routes and rules in the namespaces of containers on the ingress network, and updates them as hosts
 * join and leave. Changes must not overlap.
 */
export class ClientReplies {
  readonly #kernel: NetworkKernel
  /** By namespace; one entry for each address family. */
  readonly #known = new Map<string, readonly ReplyPaths[]>()

  constructor(kernel: NetworkKernel) {
    this.#kernel = kernel
  }

  /** @param options.isAgain rules of an earlier daemon may exist, including those of `previous` */
  async open(
    netns: string,
    paths: readonly ReplyPaths[],
    options: { readonly isAgain: boolean; readonly previous?: readonly ReplyPaths[] | undefined },
  ): Promise<void> {
    const { isAgain, previous = [] } = options
    for (const each of paths) {
      for (const [key, value] of sysctlsOf(each)) this.#kernel.netns.writeSysctl(netns, key, value)
      const stale = removals(sameFamily(previous, each), each)
      this.#kernel.links.apply(netns, [...stale, ...changeReplyRoutes(undefined, each)])
    }
    await this.#kernel.nft.run(netns, paths.map(each => replyRules(each, isAgain)).join(''))
    this.#known.set(netns, paths)
  }

  /** Programs the differences. After a failure the next change repeats them. */
  async change(netns: string, paths: readonly ReplyPaths[]): Promise<void> {
    const known = this.#known.get(netns)
    const isKnown = ({ family, addedSubnets }: ReplyPaths): boolean | undefined =>
      known?.some(each => each.family === family && each.addedSubnets === addedSubnets)
    if (known === undefined || !paths.every(isKnown))
      return await this.open(netns, paths, { isAgain: true, previous: known })
    // Most tables change tasks of other hosts, which leaves the paths as they are.
    if (isDeepStrictEqual(known, paths)) return
    const operations = paths.flatMap(each => changeReplyRoutes(sameFamily(known, each), each))
    if (operations.length > 0) this.#kernel.links.apply(netns, operations)
    const rules = paths.map(each => changeReplyRules(sameFamily(known, each) ?? each, each)).join('')
    if (rules !== '') await this.#runOrRenew(netns, rules, paths)
    // A family that is missing from the table keeps its state: older managers send IPv4 only.
    this.#known.set(netns, [...paths, ...known.filter(each => sameFamily(paths, each) === undefined)])
  }

  /** The container left the ingress network but keeps running. */
  async close(netns: string): Promise<void> {
    const known = this.#known.get(netns)
    if (known === undefined) return
    this.#known.delete(netns)
    this.#kernel.links.apply(
      netns,
      known.flatMap(each => changeReplyRoutes(each, undefined)),
    )
    await this.#kernel.nft.run(netns, known.map(noReplyRules).join(''))
  }

  /** Current rules of a namespace; undefined if there are none. */
  rules(netns: string): string | undefined {
    return this.#known
      .get(netns)
      ?.map(each => replyRules(each, true))
      .join('')
  }

  /** Call it when the namespace is removed. */
  forget(netns: string): void {
    this.#known.delete(netns)
  }

  /** Writes all rules if an update fails, because a privileged container may have flushed them. */
  async #runOrRenew(netns: string, rules: string, paths: readonly ReplyPaths[]): Promise<void> {
    try {
      await this.#kernel.nft.run(netns, rules)
    } catch (error) {
      if (!hasCode(error, 'nft-failed')) throw error
      await this.#kernel.nft.run(netns, paths.map(each => replyRules(each, true)).join(''))
    }
  }
}

function sameFamily(list: readonly ReplyPaths[], { family }: ReplyPaths): ReplyPaths | undefined {
  return list.find(each => each.family === family)
}

/**
 * Accepted TCP connections keep the mark of their SYN, so that replies take the right route even after conntrack has
 * dropped the entry. src_valid_mark makes reverse path filtering use the marked route. IPv6 may have no default route,
 * so even the SYN-ACK needs the mark (fwmark_reflect).
 */
function sysctlsOf({ family }: ReplyPaths): readonly (readonly [key: string, value: string])[] {
  return [
    ['ipv4/tcp_fwmark_accept', '1'],
    family === 4 ? ['ipv4/conf/all/src_valid_mark', '1'] : ['ipv6/fwmark_reflect', '1'],
  ]
}

function removals(from: ReplyPaths | undefined, to: ReplyPaths): ReturnType<typeof changeReplyRoutes> {
  return changeReplyRoutes(from, to).filter(operation => operation.kind.startsWith('delete-'))
}
