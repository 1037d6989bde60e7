import type { NodePort } from '../../../../agent/node-port/node-port.ts'
import { OFFER_KEY_BYTES, OFFER_MS } from '../model.ts'
import type { BlobOffer } from '../../../api/generated/shared-layers.ts'
import type { Clock } from '../../../base/clock.ts'
import { createHexId } from '../../../base/ids.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { sendBlob, type ReadOffered } from './blob-link.ts'

/** Limits of a node's offers, and of the manifests and configurations that they keep in memory. The newest stay. */
export const OWN_OFFERS_MAX = 1_000
export const DOCUMENTS_BYTES_MAX = 2 * 1024 * 1024

export interface OwnOffersParts {
  readonly port: Pick<NodePort, 'offer'>
  /** The setting `swarm-share-layers`. */
  readonly isOn: () => boolean
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export interface OwnOffer {
  /** Undefined if this node has no port. */
  readonly wire: Promise<BlobOffer | undefined>
  /** Counts memory that the offer holds. */
  readonly weigh: (bytes: number) => void
  readonly withdraw: () => void
}

/** The blobs that this node serves. Each has a key of its own, which only the leader hands out. */
export class OwnOffers implements Disposable {
  readonly #parts: OwnOffersParts
  /** With their bytes in memory, the oldest first. */
  readonly #offers = new Map<OwnOffer, number>()
  #bytes = 0
  #isDisposed = false

  constructor(parts: OwnOffersParts) {
    this.#parts = parts
  }

  add(read: ReadOffered): OwnOffer {
    const { port, isOn, clock, random, logger } = this.#parts
    const secret = { id: createHexId(random), key: random.bytes(OFFER_KEY_BYTES) }
    const open = port.offer(secret, connection => {
      if (!isOn()) connection.destroy()
      else sendBlob(connection, read, clock).catch((err: unknown) => logger.debug('a blob was not passed on', { err }))
    })
    const expiry = clock.after(OFFER_MS, () => offer.withdraw())
    const offer: OwnOffer = {
      wire: open.place.then(place => place && { ...secret, port: place.port }),
      weigh: bytes => {
        if (!this.#offers.has(offer)) return
        this.#offers.set(offer, bytes)
        this.#bytes += bytes
        this.#trim()
      },
      withdraw: () => {
        this.#bytes -= this.#offers.get(offer) ?? 0
        this.#offers.delete(offer)
        expiry.cancel()
        open[Symbol.dispose]()
      },
    }
    this.#offers.set(offer, 0)
    // A pull may outlast the node's membership.
    if (this.#isDisposed) offer.withdraw()
    this.#trim()
    return offer
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true
    for (const offer of this.#offers.keys()) offer.withdraw()
  }

  #trim(): void {
    for (const [offer, bytes] of this.#offers) {
      const isTooMuch = this.#bytes > DOCUMENTS_BYTES_MAX
      if (this.#offers.size > OWN_OFFERS_MAX || (isTooMuch && bytes > 0)) offer.withdraw()
      else if (!isTooMuch) return
    }
  }
}
