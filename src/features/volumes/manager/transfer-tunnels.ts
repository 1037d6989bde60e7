import { make } from '../../../api/codec/codec.ts'
import type { RelayPart } from '../../../api/generated/relay.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch, type Latch } from '../../../base/async/latch.ts'

interface End {
  readonly parts: AsyncIterable<RelayPart>
  readonly join: (peer: End) => void
  /** Opens when this end has received all that its peer sends. */
  readonly drained: Latch
}

/**
 * Joins the streams of a transfer's two nodes. They are encrypted end to end, and read as fast as the other side takes.
 */
export class TransferTunnels {
  /** At most one end for each transfer and side. */
  readonly #waiting = new Map<string, End>()

  /** Yields an empty part when the peer is there, then the peer's parts. */
  async *join(
    transferId: string,
    isSource: boolean,
    parts: AsyncIterable<RelayPart>,
    signal: AbortSignal,
  ): AsyncIterable<RelayPart> {
    const [ownKey, peerKey] = [`${transferId}/${isSource}`, `${transferId}/${!isSource}`]
    let join = (_: End): void => {}
    const joined = new Promise<End>(resolve => {
      join = resolve
    })
    const own: End = { parts, join, drained: createLatch() }
    const waiting = this.#waiting.get(peerKey)
    this.#waiting.delete(peerKey)
    if (waiting === undefined) this.#waiting.set(ownKey, own)
    else {
      waiting.join(own)
      own.join(waiting)
    }
    try {
      const peer = await abortable(joined, signal)
      yield make('RelayPart', {})
      yield* peer.parts
      yield make('RelayPart', { end: true })
      own.drained.open()
      // The end of this call would cut off what this end still sends.
      await abortable(peer.drained.opened, signal)
    } finally {
      own.drained.open()
      if (this.#waiting.get(ownKey) === own) this.#waiting.delete(ownKey)
    }
  }
}
