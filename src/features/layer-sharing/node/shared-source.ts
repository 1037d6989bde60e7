import { Readable } from 'node:stream'
import { parseImageConfig } from '../../../../agent/engine/image/image-config.ts'
import { DIGEST, digestOf } from '../../../../agent/engine/registry/digest.ts'
import { MANIFEST_BYTES_MAX, MEDIA, parseManifest } from '../../../../agent/engine/registry/manifest.ts'
import type { PullSource } from '../../../../agent/engine/registry/pull-image.ts'
import { RegistryRefusal } from '../../../../agent/engine/registry/registry-error.ts'
import type { FetchedBlob, FetchedManifest } from '../../../../agent/engine/registry/repository-client.ts'
import type { Clock } from '../../../base/clock.ts'
import { receiveBlob } from './blob-link.ts'
import type { Neighbour, Neighbours } from './neighbours.ts'
import { readDocument, readLayer, skipping } from './offered-content.ts'
import type { ArrivingDocument, ArrivingLayer, LayerFiles } from './offered-content.ts'
import type { OwnOffer, OwnOffers } from './own-offers.ts'

export interface SharedSourceParts {
  readonly registry: PullSource
  readonly neighbours: Neighbours
  readonly offers: OwnOffers
  readonly files: LayerFiles
  /** Called when the registry has accepted the login. */
  readonly onAdmitted: () => void
  readonly clock: Clock
  readonly signal: AbortSignal
}

/**
 * A repository for one attempt of a pull. The registry says what a tag means and whether the login may read it. What
 * has a digest then comes from a neighbour if there is one, and is offered to others while it arrives.
 */
export class SharedSource implements PullSource {
  readonly path: string
  /** Whether neighbours have sent bytes of layers, which only the pull verifies. */
  hasUsedNeighbours = false
  readonly #parts: SharedSourceParts
  readonly #offered = new Map<string, { readonly layer: ArrivingLayer; readonly offer: OwnOffer }>()
  #isAdmitted = false
  #manifest: FetchedManifest | undefined
  #config: Buffer | undefined

  constructor(parts: SharedSourceParts) {
    this.#parts = parts
    this.path = parts.registry.path
  }

  async manifestDigest(reference: string, signal?: AbortSignal): Promise<string | undefined> {
    const digest = await this.#parts.registry.manifestDigest(reference, signal)
    this.#isAdmitted = true
    return digest
  }

  async manifest(reference: string, signal = this.#parts.signal): Promise<FetchedManifest> {
    const isDigest = DIGEST.test(reference)
    // A HEAD, which rate limits do not count. The reason of a refusal comes with the GET.
    if (isDigest && !this.#isAdmitted)
      await this.manifestDigest(reference, signal).catch((error: unknown) => {
        if (!(error instanceof RegistryRefusal)) throw error
      })
    let fetched: FetchedManifest | undefined
    const fromRegistry = async (): Promise<Buffer> =>
      (fetched = await this.#parts.registry.manifest(reference, signal)).bytes
    const bytes = await (isDigest && this.#isAdmitted
      ? this.#document(reference, MANIFEST_BYTES_MAX, fromRegistry, signal)
      : fromRegistry())
    this.#isAdmitted = true
    return (this.#manifest = fetched ?? { bytes, digest: reference, mediaType: MEDIA.ociManifest })
  }

  async smallBlob(digest: string, bytesMax: number, signal = this.#parts.signal): Promise<Buffer> {
    const fromRegistry = (): Promise<Buffer> => this.#parts.registry.smallBlob(digest, bytesMax, signal)
    return (this.#config = await this.#document(digest, bytesMax, fromRegistry, signal))
  }

  async blob(digest: string, fromByte: number, signal = this.#parts.signal): Promise<FetchedBlob> {
    const { registry, neighbours, offers, files, clock } = this.#parts
    const layer = this.#layerOf(digest)
    if (layer === undefined) return registry.blob(digest, fromByte, signal)
    this.#offered.get(digest)?.offer.withdraw()
    const offer = offers.add(readLayer(layer, files, clock))
    this.#offered.set(digest, { layer, offer })
    const first = await neighbours.next(digest, await offer.wire, signal)
    if (first !== undefined) {
      const closed = new AbortController()
      const chunks = this.#fromNeighbours(first, { layer, offer }, fromByte, AbortSignal.any([signal, closed.signal]))
      const body = Readable.from(chunks, { objectMode: false })
      // A generator that waits would not notice that its reader has gone.
      const destroy = body._destroy.bind(body)
      body._destroy = (error, done) => {
        closed.abort(new Error('the download has ended'))
        destroy(error, () => done(error))
      }
      return { startByte: fromByte, body }
    }
    try {
      const fetched = await registry.blob(digest, fromByte, signal)
      layer.hasBegun = true
      return fetched
    } catch (error) {
      offer.withdraw()
      throw error
    }
  }

  /** The layers of a failed pull are deleted, so their offers end. */
  end(hasSucceeded: boolean): void {
    for (const { layer, offer } of this.#offered.values()) {
      layer.isPulling = false
      if (!hasSucceeded) offer.withdraw()
    }
  }

  /** Each source continues where the one before it has stopped, and the registry comes last. */
  async *#fromNeighbours(
    first: Neighbour,
    { layer, offer }: { readonly layer: ArrivingLayer; readonly offer: OwnOffer },
    fromByte: number,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array> {
    const { registry, neighbours, clock } = this.#parts
    const { digest, size } = layer
    let at = fromByte
    for (let from: Neighbour | undefined = first; from; from = await neighbours.next(digest, await offer.wire, signal))
      try {
        for await (const chunk of receiveBlob(from, at, clock, signal)) {
          if (at + chunk.length > size) throw new Error('it sends too much')
          this.hasUsedNeighbours = layer.hasBegun = true
          at += chunk.length
          yield chunk
          if (at === size) return
        }
        throw new Error('it does not have the whole layer')
      } catch (error) {
        signal.throwIfAborted()
        neighbours.noteFailure(from, digest, error)
      }
    const { startByte, body } = await registry.blob(digest, at, signal)
    layer.hasBegun = true
    yield* skipping(Math.max(0, at - startByte), body)
  }

  async #document(
    digest: string,
    bytesMax: number,
    fromRegistry: () => Promise<Buffer>,
    signal: AbortSignal,
  ): Promise<Buffer> {
    const { offers, onAdmitted, clock } = this.#parts
    onAdmitted()
    const document: ArrivingDocument = {}
    const offer = offers.add(readDocument(document, clock))
    try {
      const bytes = (await this.#documentOfNeighbour(digest, bytesMax, offer, signal)) ?? (await fromRegistry())
      document.bytes = Uint8Array.from(bytes)
      offer.weigh(bytes.length)
      return bytes
    } catch (error) {
      offer.withdraw()
      throw error
    }
  }

  async #documentOfNeighbour(
    digest: string,
    bytesMax: number,
    offer: OwnOffer,
    signal: AbortSignal,
  ): Promise<Buffer | undefined> {
    const { neighbours, clock } = this.#parts
    for (;;) {
      const from = await neighbours.next(digest, await offer.wire, signal)
      if (from === undefined) return undefined
      try {
        const chunks: Buffer[] = []
        let length = 0
        for await (const chunk of receiveBlob(from, 0, clock, signal)) {
          if ((length += chunk.length) > bytesMax) throw new Error('it sends too much')
          chunks.push(chunk)
        }
        const bytes = Buffer.concat(chunks)
        if (digestOf(bytes, digest) === digest) return bytes
        throw new Error('what it sent has another digest')
      } catch (error) {
        signal.throwIfAborted()
        neighbours.noteFailure(from, digest, error)
      }
    }
  }

  /** By the last manifest and configuration, which the pull has accepted before it asks for a layer. */
  #layerOf(digest: string): ArrivingLayer | undefined {
    if (this.#manifest === undefined || this.#config === undefined) return undefined
    const manifest = parseManifest(this.#manifest.bytes, this.#manifest.mediaType)
    const layers = manifest.kind === 'image' ? manifest.layers : []
    const at = layers.findIndex(layer => layer.digest === digest)
    const [size, diffId] = [layers[at]?.size, parseImageConfig(this.#config).rootfs?.diff_ids?.[at]]
    return size && diffId ? { digest, size, diffId, hasBegun: false, isPulling: true } : undefined
  }
}
