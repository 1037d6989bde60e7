import { OFFER_MS } from '../model.ts'
import type { BlobOffer } from '../../../api/generated/shared-layers.ts'

/** Each node passes a blob on to this many, so that its link is not the limit, and the tree stays shallow. */
const RECEIVERS = 2
/** Of one blob; the newest stay. */
export const HOLDERS_MAX = 64
/** Of all blobs; those that were asked for last stay. */
export const OFFERS_MAX = 10_000

export interface Holder {
  readonly nodeId: string
  readonly offer: BlobOffer
}

interface Entry extends Holder {
  readonly sinceMs: number
  receivers: number
}

export interface BlobQuestion extends Holder {
  readonly failedOfferIds: readonly string[]
  readonly isUsable: (nodeId: string) => boolean
}

/**
 * Which nodes have a blob or are fetching it, in the order in which they asked. A node is sent only to one that asked
 * before it, so no nodes wait for each other, and the first one asks the registry.
 */
export class BlobBoard {
  readonly #blobs = new Map<string, readonly Entry[]>()
  #offers = 0

  /** Notes the asking node's offer. @returns the holder that it is to fetch from */
  find(blob: string, { nodeId, offer, failedOfferIds, isUsable }: BlobQuestion, nowMs: number): Holder | undefined {
    const isOwn = (entry: Entry): boolean => entry.nodeId === nodeId && entry.offer.id === offer.id
    const entries = this.#take(blob).filter(
      entry =>
        isOwn(entry) ||
        (entry.nodeId !== nodeId && nowMs - entry.sinceMs < OFFER_MS && !failedOfferIds.includes(entry.offer.id)),
    )
    if (!entries.some(isOwn)) entries.push({ nodeId, offer, sinceMs: nowMs, receivers: 0 })
    const earlier = entries.slice(0, entries.findIndex(isOwn)).filter(entry => isUsable(entry.nodeId))
    const chosen =
      earlier.find(({ receivers }) => receivers < RECEIVERS) ?? earlier.sort((a, b) => a.receivers - b.receivers)[0]
    if (chosen !== undefined) chosen.receivers++
    this.#put(blob, entries.slice(-HOLDERS_MAX))
    return chosen
  }

  #take(blob: string): readonly Entry[] {
    const entries = this.#blobs.get(blob) ?? []
    this.#blobs.delete(blob)
    this.#offers -= entries.length
    return entries
  }

  #put(blob: string, entries: readonly Entry[]): void {
    this.#blobs.set(blob, entries)
    this.#offers += entries.length
    for (const oldest of this.#blobs.keys()) {
      if (this.#offers <= OFFERS_MAX) return
      this.#take(oldest)
    }
  }
}
