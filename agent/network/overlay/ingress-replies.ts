import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { hasCode } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { SandboxRecord } from '../network-records.ts'
import { ClientReplies } from './client-replies.ts'
import type { Overlays } from './overlays.ts'
import { hasSamePaths, hostnameRules, replyPaths, type ReplyPaths } from './reply-paths.ts'

/**
 * Reply routing of containers on the ingress network: replies return through the host that forwarded the client's
 * packets. Follows the ingress network's table.
 */
export class IngressReplies {
  readonly #kernel: NetworkKernel
  readonly #overlays: Overlays
  readonly #logger: Logger
  readonly #replies: ClientReplies
  /** The table that was last applied to each container. */
  readonly #applied = new WeakMap<SandboxRecord, OverlayTable>()

  constructor(options: { readonly kernel: NetworkKernel; readonly overlays: Overlays; readonly logger: Logger }) {
    this.#kernel = options.kernel
    this.#overlays = options.overlays
    this.#logger = options.logger
    this.#replies = new ClientReplies(options.kernel)
  }

  /** @param mayHaveOldRules an earlier daemon's rules may still be in the namespace */
  async open(record: SandboxRecord, mayHaveOldRules: boolean): Promise<void> {
    const paths = this.#paths(record)
    if (paths.length === 0) return
    const previous = mayHaveOldRules ? this.#paths(record, id => this.#overlays.previousTable(id)) : undefined
    await this.#replies.open(record.netnsPath, paths, { isAgain: mayHaveOldRules, previous })
    if (!mayHaveOldRules) await this.#forwardToHostname(record, paths)
  }

  /**
   * Lets clients reach a server that listens only on its host name's address. Few servers do, so a kernel that refuses
   * the rules (no module nft_socket) only causes a warning.
   */
  async #forwardToHostname({ netnsPath, endpoints }: SandboxRecord, paths: readonly ReplyPaths[]): Promise<void> {
    const hostnameEndpoint = endpoints.find(({ isHidden, link }) => !isHidden && link !== paths[0]?.link)
    const rules = paths
      .map(each => hostnameRules(each, each.family === 4 ? hostnameEndpoint?.address : hostnameEndpoint?.address6))
      .join('')
    if (rules === '') return
    await this.#kernel.nft
      .run(netnsPath, rules)
      .catch((err: unknown) => this.#logger.warn('a server that listens only on its host name is unreachable', { err }))
  }

  /** Applies the current table. A failure in one container must not stop the others; the next table retries it. */
  async change(record: SandboxRecord): Promise<void> {
    const table = record.endpoints.map(each => this.#overlays.get(each.networkId)?.table).find(each => each?.ingress)
    if (table === undefined) return
    const applied = this.#applied.get(record)
    this.#applied.delete(record)
    try {
      const paths = applied !== undefined && hasSamePaths(applied, table) ? [] : this.#paths(record)
      if (paths.length > 0) await this.#replies.change(record.netnsPath, paths)
      this.#applied.set(record, table)
    } catch (err) {
      // The container is leaving the network.
      if (hasCode(err, 'no-such-link')) return
      this.#logger.error('replies of a container to clients of the routing mesh may be lost', {
        container: record.container.id,
        err,
      })
    }
  }

  /** Removes the rules if the container has just left the ingress network. */
  async closeUnused(before: SandboxRecord, after: SandboxRecord): Promise<void> {
    if (this.#paths(before).length > 0 && this.#paths(after).length === 0) await this.#replies.close(before.netnsPath)
  }

  /** Forgets a container without deleting its rules, which are about to go with its namespace. */
  forget(record: SandboxRecord): void {
    this.#replies.forget(record.netnsPath)
  }

  /** nftables rules in the namespace; undefined if there are none. */
  rules(record: SandboxRecord): string | undefined {
    return this.#replies.rules(record.netnsPath)
  }

  #paths(
    record: SandboxRecord,
    tableOf = (id: string): OverlayTable | undefined => this.#overlays.get(id)?.table,
  ): readonly ReplyPaths[] {
    for (const endpoint of record.endpoints) {
      const table = tableOf(endpoint.networkId)
      if (table?.ingress === true) return replyPaths(table, endpoint)
    }
    return []
  }
}
