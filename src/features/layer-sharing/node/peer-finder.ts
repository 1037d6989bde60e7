import type { Agent } from '../../../../agent/agent.ts'
import { SHARED_LAYERS_RPC } from '../../../api/generated/methods.ts'
import type { BlobNeighbour, BlobOffer } from '../../../api/generated/shared-layers.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { SlowPeerError } from './blob-transfer.ts'

const LEADER_TIMEOUT_MS = 3_000
/** Maximum number of peers tried for one blob. Most failures are instant: a pruned image, or a restarted daemon. */
const PEER_ATTEMPTS_MAX = 8
/** How long a slow or silent node is avoided. */
const SLOW_PEER_BACKOFF_MS = 5 * 60_000
/**
 * Number of avoided peers at which this node goes straight to the registry: the fault is then probably local, or a
 * firewall's.
 */
const SLOW_PEERS_BEFORE_REGISTRY = 2

export type Peer = Required<BlobNeighbour>

export interface PeerFinderDeps {
  readonly call: Agent['call']
  readonly clock: Clock
  readonly logger: Logger
}

/** Asks the leader for peers to download from, during one image pull. */
export class PeerFinder {
  /** Whether to bypass peers. Set when their data may have caused a pull to fail. */
  usesRegistry = false
  readonly #deps: PeerFinderDeps
  readonly #wanted: { readonly image: string; readonly registryAuth: string }
  readonly #avoided: Map<string, number>
  /** The ids of the offers that were tried, by digest. */
  readonly #tried = new Map<string, readonly string[]>()
  #hasLeader = true

  /** @param avoided until when each node is avoided; shared by all pulls */
  constructor(
    deps: PeerFinderDeps,
    wanted: { readonly image: string; readonly registryAuth: string },
    avoided: Map<string, number>,
  ) {
    this.#deps = deps
    this.#wanted = wanted
    this.#avoided = avoided
  }

  /**
   * Returns the next peer to try for a blob. Also announces this node's offer to the leader, and reports the peers
   * tried before as failed.
   * @returns undefined if the blob should come from the registry
   */
  async next(digest: string, offer: BlobOffer | undefined, signal: AbortSignal): Promise<Peer | undefined> {
    if (offer === undefined || !this.#hasLeader) return undefined
    const { call, clock, logger } = this.#deps
    for (const [nodeId, untilMs] of this.#avoided) if (untilMs <= clock.monotonicMs()) this.#avoided.delete(nodeId)
    const failedOfferIds = this.#tried.get(digest) ?? []
    const avoidedNodeIds = [...this.#avoided.keys()]
    const usesRegistry =
      this.usesRegistry ||
      failedOfferIds.length >= PEER_ATTEMPTS_MAX ||
      avoidedNodeIds.length >= SLOW_PEERS_BEFORE_REGISTRY
    const request = { ...this.#wanted, digest, offer, failedOfferIds, avoidedNodeIds, usesRegistry }
    try {
      const { neighbour } = await call(SHARED_LAYERS_RPC.find, request, { signal, timeoutMs: LEADER_TIMEOUT_MS })
      if (usesRegistry || neighbour?.offer === undefined) return undefined
      this.#tried.set(digest, [...failedOfferIds, neighbour.offer.id])
      return { ...neighbour, offer: neighbour.offer }
    } catch (err) {
      signal.throwIfAborted()
      logger.debug('peer lookup at the leader failed; using the registry', { image: this.#wanted.image, err })
      this.#hasLeader = false
      return undefined
    }
  }

  recordFailure({ nodeId, address, offer }: Peer, digest: string, error: unknown): void {
    const { clock, logger } = this.#deps
    const isSlow = error instanceof SlowPeerError
    if (isSlow) this.#avoided.set(nodeId, clock.monotonicMs() + SLOW_PEER_BACKOFF_MS)
    const fields = { image: this.#wanted.image, digest, address, port: offer.port, reason: messageOf(error) }
    logger[isSlow ? 'info' : 'debug']('another node did not deliver a part of an image', fields)
  }
}
