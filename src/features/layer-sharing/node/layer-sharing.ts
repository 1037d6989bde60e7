import { Readable } from 'node:stream'
import type { PullDetour } from '../../../../agent/engine/engine.ts'
import { parseImageConfig } from '../../../../agent/engine/image/image-config.ts'
import { DIGEST, digestOf } from '../../../../agent/engine/registry/digest.ts'
import { MANIFEST_BYTES_MAX, MEDIA, parseManifest } from '../../../../agent/engine/registry/manifest.ts'
import type { PullSource } from '../../../../agent/engine/registry/pull-image.ts'
import { RegistryRefusal } from '../../../../agent/engine/registry/registry-error.ts'
import type { FetchedBlob, FetchedManifest } from '../../../../agent/engine/registry/repository-client.ts'
import type { TaskPull } from '../../../../agent/exec/pull-image.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, isDiskFull, messageOf } from '../../../base/errors.ts'
import { receiveBlob } from './blob-transfer.ts'
import {
  type LayerFiles,
  LocalOffers,
  type LocalOffersDeps,
  manifestOrConfigReader,
  layerReader,
  skipBytes,
  type IncomingManifestOrConfig,
  type IncomingLayer,
  type LocalOffer,
} from './local-offers.ts'
import { PeerFinder, type PeerFinderDeps, type Peer } from './peer-finder.ts'

export interface LayerSharingDeps extends LocalOffersDeps, PeerFinderDeps {
  readonly files: LayerFiles
}

/** Lets image pulls for this node's tasks download blobs from peer nodes, and serves blobs to peers (D-1210). */
export class LayerSharing implements Disposable {
  readonly #deps: LayerSharingDeps
  readonly #offers: LocalOffers
  readonly #avoided = new Map<string, number>()

  constructor(deps: LayerSharingDeps) {
    this.#deps = deps
    this.#offers = new LocalOffers(deps)
  }

  detour({ image, registryAuth, onAdmitted }: TaskPull): PullDetour {
    const { isOn, files, clock, logger } = this.#deps
    return async (registry, pull, signal) => {
      if (!isOn()) return pull(registry)
      const peers = new PeerFinder(this.#deps, { image, registryAuth }, this.#avoided)
      for (;;) {
        const offers = this.#offers
        const source = new PeerPullSource({ registry, peers, offers, files, onAdmitted, clock, signal })
        try {
          const result = await pull(source)
          source.end(true)
          return result
        } catch (error) {
          source.end(false)
          const isFull = isDiskFull(error) || hasCode(error, 'disk-full')
          if (signal.aborted || !source.hasUsedPeers || isFull) throw error
          const reason = messageOf(error)
          logger.warn('a pull with layers of other nodes failed, and is repeated with the registry', { image, reason })
          peers.usesRegistry = true
        }
      }
    }
  }

  [Symbol.dispose](): void {
    this.#offers[Symbol.dispose]()
  }
}

export interface PeerPullSourceDeps {
  readonly registry: PullSource
  readonly peers: PeerFinder
  readonly offers: LocalOffers
  readonly files: LayerFiles
  /** Called when the registry has accepted the login. */
  readonly onAdmitted: () => void
  readonly clock: Clock
  readonly signal: AbortSignal
}

/**
 * The image source for one pull attempt. The registry resolves tags and checks the credentials. Content with a known
 * digest then comes from a peer if possible, and is offered to other peers while it downloads.
 */
class PeerPullSource implements PullSource {
  readonly path: string
  /** Whether peers have sent layer data, which is only verified later, by the pull. */
  hasUsedPeers = false
  readonly #deps: PeerPullSourceDeps
  readonly #offered = new Map<string, { readonly layer: IncomingLayer; readonly offer: LocalOffer }>()
  #isAuthorized = false
  #manifest: FetchedManifest | undefined
  #config: Buffer | undefined

  constructor(deps: PeerPullSourceDeps) {
    this.#deps = deps
    this.path = deps.registry.path
  }

  async manifestDigest(reference: string, signal?: AbortSignal): Promise<string | undefined> {
    const digest = await this.#deps.registry.manifestDigest(reference, signal)
    this.#isAuthorized = true
    return digest
  }

  async manifest(reference: string, signal = this.#deps.signal): Promise<FetchedManifest> {
    const isDigest = DIGEST.test(reference)
    // Check access with a HEAD request, which rate limits do not count. If refused, the GET gives the reason.
    if (isDigest && !this.#isAuthorized)
      await this.manifestDigest(reference, signal).catch((error: unknown) => {
        if (!(error instanceof RegistryRefusal)) throw error
      })
    let fetched: FetchedManifest | undefined
    const fromRegistry = async (): Promise<Buffer> =>
      (fetched = await this.#deps.registry.manifest(reference, signal)).bytes
    const bytes = await (isDigest && this.#isAuthorized
      ? this.#document(reference, MANIFEST_BYTES_MAX, fromRegistry, signal)
      : fromRegistry())
    this.#isAuthorized = true
    return (this.#manifest = fetched ?? { bytes, digest: reference, mediaType: MEDIA.ociManifest })
  }

  async smallBlob(digest: string, bytesMax: number, signal = this.#deps.signal): Promise<Buffer> {
    const fromRegistry = (): Promise<Buffer> => this.#deps.registry.smallBlob(digest, bytesMax, signal)
    return (this.#config = await this.#document(digest, bytesMax, fromRegistry, signal))
  }

  async blob(digest: string, fromByte: number, signal = this.#deps.signal): Promise<FetchedBlob> {
    const { registry, peers, offers, files, clock } = this.#deps
    const layer = this.#layerOf(digest)
    if (layer === undefined) return registry.blob(digest, fromByte, signal)
    this.#offered.get(digest)?.offer.withdraw()
    const offer = offers.add(layerReader(layer, files, clock))
    this.#offered.set(digest, { layer, offer })
    const first = await peers.next(digest, await offer.wire, signal)
    if (first !== undefined) {
      const closed = new AbortController()
      const chunks = this.#fromPeers(first, { layer, offer }, fromByte, AbortSignal.any([signal, closed.signal]))
      const body = Readable.from(chunks, { objectMode: false })
      // Abort on destroy, because a waiting generator would not notice that its reader has gone.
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

  /** Marks the pull as finished. If it failed, its layers are deleted, so their offers are withdrawn. */
  end(hasSucceeded: boolean): void {
    for (const { layer, offer } of this.#offered.values()) {
      layer.isPulling = false
      if (!hasSucceeded) offer.withdraw()
    }
  }

  /** Streams a layer from one peer after another, then from the registry. Each resumes where the last stopped. */
  async *#fromPeers(
    first: Peer,
    { layer, offer }: { readonly layer: IncomingLayer; readonly offer: LocalOffer },
    fromByte: number,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array> {
    const { registry, peers, clock } = this.#deps
    const { digest, size } = layer
    let at = fromByte
    for (let from: Peer | undefined = first; from; from = await peers.next(digest, await offer.wire, signal))
      try {
        for await (const chunk of receiveBlob(from, at, clock, signal)) {
          if (at + chunk.length > size) throw new Error('it sends too much')
          this.hasUsedPeers = layer.hasBegun = true
          at += chunk.length
          yield chunk
          if (at === size) return
        }
        throw new Error('it does not have the whole layer')
      } catch (error) {
        signal.throwIfAborted()
        peers.recordFailure(from, digest, error)
      }
    const { startByte, body } = await registry.blob(digest, at, signal)
    layer.hasBegun = true
    yield* skipBytes(Math.max(0, at - startByte), body)
  }

  async #document(
    digest: string,
    bytesMax: number,
    fromRegistry: () => Promise<Buffer>,
    signal: AbortSignal,
  ): Promise<Buffer> {
    const { offers, onAdmitted, clock } = this.#deps
    onAdmitted()
    const document: IncomingManifestOrConfig = {}
    const offer = offers.add(manifestOrConfigReader(document, clock))
    try {
      const bytes = (await this.#documentFromPeers(digest, bytesMax, offer, signal)) ?? (await fromRegistry())
      document.bytes = Uint8Array.from(bytes)
      offer.setMemoryBytes(bytes.length)
      return bytes
    } catch (error) {
      offer.withdraw()
      throw error
    }
  }

  async #documentFromPeers(
    digest: string,
    bytesMax: number,
    offer: LocalOffer,
    signal: AbortSignal,
  ): Promise<Buffer | undefined> {
    const { peers, clock } = this.#deps
    for (;;) {
      const from = await peers.next(digest, await offer.wire, signal)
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
        peers.recordFailure(from, digest, error)
      }
    }
  }

  /** Looks up a layer in the last manifest and config, which the pull validates before it requests layers. */
  #layerOf(digest: string): IncomingLayer | undefined {
    if (this.#manifest === undefined || this.#config === undefined) return undefined
    const manifest = parseManifest(this.#manifest.bytes, this.#manifest.mediaType)
    const layers = manifest.kind === 'image' ? manifest.layers : []
    const at = layers.findIndex(layer => layer.digest === digest)
    const [size, diffId] = [layers[at]?.size, parseImageConfig(this.#config).rootfs?.diff_ids?.[at]]
    return size && diffId ? { digest, size, diffId, hasBegun: false, isPulling: true } : undefined
  }
}
