import type { Agent } from '../../../../agent/agent.ts'
import { SHARED_LAYERS_RPC } from '../../../api/generated/methods.ts'
import type { BlobNeighbour, BlobOffer } from '../../../api/generated/shared-layers.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { SlowPeerError } from './blob-transfer.ts'

const LEADER_TIMEOUT_MS = 3_000
/** Tried for one blob. Most failures cost no time: the image was pruned, or the daemon restarted. */
const PEER_ATTEMPTS_MAX = 8
/** How long a slow or silent node is avoided. */
const AVOID_MS = 5 * 60_000
/** With so many of them, the fault is probably this node's or a firewall's, and it asks the registry at once. */
const AVOIDED_MAX = 2

export type Peer = Required<BlobNeighbour>

export interface PeerFinderDeps {
  readonly call: Agent['call']
  readonly clock: Clock
  readonly logger: Logger
}

/** The search for neighbours during one pull. */
export class PeerFinder {
  /** Set when the neighbours' data may have spoiled an attempt. */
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
   * Announces this node's offer, and reports the neighbours that it got for this blob before as failed.
   * @returns undefined: ask the registry
   */
  async next(digest: string, offer: BlobOffer | undefined, signal: AbortSignal): Promise<Peer | undefined> {
    if (offer === undefined || !this.#hasLeader) return undefined
    const { call, clock, logger } = this.#deps
    for (const [nodeId, untilMs] of this.#avoided) if (untilMs <= clock.monotonicMs()) this.#avoided.delete(nodeId)
    const failedOfferIds = this.#tried.get(digest) ?? []
    const avoidedNodeIds = [...this.#avoided.keys()]
    const usesRegistry =
      this.usesRegistry || failedOfferIds.length >= PEER_ATTEMPTS_MAX || avoidedNodeIds.length >= AVOIDED_MAX
    const request = { ...this.#wanted, digest, offer, failedOfferIds, avoidedNodeIds, usesRegistry }
    try {
      const { neighbour } = await call(SHARED_LAYERS_RPC.find, request, { signal, timeoutMs: LEADER_TIMEOUT_MS })
      if (usesRegistry || neighbour?.offer === undefined) return undefined
      this.#tried.set(digest, [...failedOfferIds, neighbour.offer.id])
      return { ...neighbour, offer: neighbour.offer }
    } catch (err) {
      signal.throwIfAborted()
      logger.debug('the leader names no neighbour, so the registry is asked', { image: this.#wanted.image, err })
      this.#hasLeader = false
      return undefined
    }
  }

  recordFailure({ nodeId, address, offer }: Peer, digest: string, error: unknown): void {
    const { clock, logger } = this.#deps
    const isSlow = error instanceof SlowPeerError
    if (isSlow) this.#avoided.set(nodeId, clock.monotonicMs() + AVOID_MS)
    const fields = { image: this.#wanted.image, digest, address, port: offer.port, reason: messageOf(error) }
    logger[isSlow ? 'info' : 'debug']('another node did not deliver a part of an image', fields)
  }
}
