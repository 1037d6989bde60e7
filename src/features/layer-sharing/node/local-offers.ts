import { open, type FileHandle } from 'node:fs/promises'
import type { LayerStore } from '../../../../agent/engine/image/layer-store.ts'
import type { NodePort } from '../../../../agent/node-port/node-port.ts'
import type { BlobOffer } from '../../../api/generated/shared-layers.ts'
import type { Clock } from '../../../base/clock.ts'
import { createHexId } from '../../../base/ids.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { OFFER_KEY_BYTES, OFFER_TTL_MS } from '../model.ts'
import { sendBlob, type OfferedBlobReader, FRAME_BYTES } from './blob-transfer.ts'

/** Polling interval of a reader that has caught up with a running download. */
const TAIL_INTERVAL_MS = 20
/** Number of polls between two keepalive frames to the receiver. */
const POLLS_PER_KEEPALIVE = 25

/** Limits on the number of blobs that a node offers, and on their memory use. The oldest offers are evicted. */
const LOCAL_OFFERS_MAX = 1_000
const OFFERS_MEMORY_BYTES_MAX = 2 * 1024 * 1024

export interface LocalOffersDeps {
  readonly port: Pick<NodePort, 'offer'>
  /** The setting `swarm-share-layers`. */
  readonly isOn: () => boolean
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

export interface LocalOffer {
  /** The offer as it is sent to the leader; undefined if this node has no port to serve it on. */
  readonly wire: Promise<BlobOffer | undefined>
  /** Records how much memory the offer holds, for eviction. */
  readonly setMemoryBytes: (bytes: number) => void
  readonly withdraw: () => void
}

/** The blobs that this node offers to peers. Each offer has its own key, which only the leader hands out. */
export class LocalOffers implements Disposable {
  readonly #deps: LocalOffersDeps
  /** The active offers with their memory use in bytes, oldest first. */
  readonly #offers = new Map<LocalOffer, number>()
  #bytes = 0
  #isDisposed = false

  constructor(deps: LocalOffersDeps) {
    this.#deps = deps
  }

  add(read: OfferedBlobReader): LocalOffer {
    const { port, isOn, clock, random, logger } = this.#deps
    const secret = { id: createHexId(random), key: random.bytes(OFFER_KEY_BYTES) }
    const open = port.offer(secret, connection => {
      if (!isOn()) connection.destroy()
      else sendBlob(connection, read, clock).catch((err: unknown) => logger.debug('cannot serve a blob', { err }))
    })
    const expiry = clock.after(OFFER_TTL_MS, () => offer.withdraw())
    const offer: LocalOffer = {
      wire: open.place.then(place => place && { ...secret, port: place.port }),
      setMemoryBytes: bytes => {
        if (!this.#offers.has(offer)) return
        this.#offers.set(offer, bytes)
        this.#bytes += bytes
        this.#evict()
      },
      withdraw: () => {
        this.#bytes -= this.#offers.get(offer) ?? 0
        this.#offers.delete(offer)
        expiry.cancel()
        open[Symbol.dispose]()
      },
    }
    this.#offers.set(offer, 0)
    // A pull may still be running after the node has left the cluster.
    if (this.#isDisposed) offer.withdraw()
    this.#evict()
    return offer
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true
    for (const offer of this.#offers.keys()) offer.withdraw()
  }

  #evict(): void {
    for (const [offer, bytes] of this.#offers) {
      const isTooMuch = this.#bytes > OFFERS_MEMORY_BYTES_MAX
      if (this.#offers.size > LOCAL_OFFERS_MAX || (isTooMuch && bytes > 0)) offer.withdraw()
      else if (!isTooMuch) return
    }
  }
}

/** A manifest or image config that is being downloaded. `bytes` is set once it is verified. */
export interface IncomingManifestOrConfig {
  bytes?: Uint8Array
}

export interface IncomingLayer {
  readonly digest: string
  readonly size: number
  readonly diffId: string
  /**
   * Whether the layer's source has started to deliver. Until then, local files with that digest must not be served:
   * they may belong to an image pulled with other credentials.
   */
  hasBegun: boolean
  isPulling: boolean
}

export interface LayerFiles {
  readonly layers: Pick<LayerStore, 'get' | 'blobPath' | 'tar'>
  /** The paths that a download's file has over time, in order. */
  readonly downloadPaths: (digest: string) => readonly string[]
}

export function manifestOrConfigReader(document: IncomingManifestOrConfig, clock: Clock): OfferedBlobReader {
  return async function* (fromByte, signal) {
    const pause = pollDelayWithKeepalives(clock, signal)
    while (document.bytes === undefined) yield* pause()
    yield document.bytes.subarray(fromByte)
  }
}

/** Reads a layer for a peer, from the growing download or the layer store. Ends early if the layer was removed. */
export function layerReader(layer: IncomingLayer, files: LayerFiles, clock: Clock): OfferedBlobReader {
  return async function* (fromByte, signal) {
    const pause = pollDelayWithKeepalives(clock, signal)
    for (; ; yield* pause()) {
      const { hasBegun, isPulling } = layer
      await using file = hasBegun ? await openLayer(layer, files) : undefined
      if (file !== undefined) {
        yield* tailFile(file, layer, fromByte, pause)
        return
      }
      // An uncompressed layer is not kept as a file.
      if (hasBegun && layer.digest === layer.diffId && (await files.layers.get(layer.diffId)) !== undefined) {
        yield* skipBytes(fromByte, files.layers.tar(layer.diffId))
        return
      }
      if (!isPulling) return
    }
  }
}

async function openLayer({ digest, diffId }: IncomingLayer, files: LayerFiles): Promise<FileHandle | undefined> {
  for (const path of files.downloadPaths(digest)) {
    const file = await openIfThere(path)
    if (file !== undefined) return file
  }
  const stored = await files.layers.get(diffId)
  return stored?.blob?.digest === digest ? openIfThere(files.layers.blobPath(diffId)) : undefined
}

/** Opens a file if it exists. Other errors end the connection, so that the receiver moves on instead of waiting. */
async function openIfThere(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, 'r')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

async function* tailFile(
  file: FileHandle,
  layer: IncomingLayer,
  fromByte: number,
  pause: () => AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  const buffer = Buffer.allocUnsafe(FRAME_BYTES)
  for (let at = fromByte; at < layer.size;) {
    const { isPulling } = layer
    const { bytesRead } = await file.read(buffer, 0, Math.min(FRAME_BYTES, layer.size - at), at)
    at += bytesRead
    if (bytesRead > 0) yield buffer.subarray(0, bytesRead)
    else if (isPulling) yield* pause()
    else return
  }
}

/** The stream without its first bytes. */
export async function* skipBytes(bytes: number, chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let left = bytes
  for await (const chunk of chunks) {
    if (chunk.length > left) yield chunk.subarray(left)
    left = Math.max(0, left - chunk.length)
  }
}

function pollDelayWithKeepalives(clock: Clock, signal: AbortSignal): () => AsyncIterable<Uint8Array> {
  let count = 0
  return async function* () {
    if (count++ % POLLS_PER_KEEPALIVE === 0) yield new Uint8Array()
    await clock.sleep(TAIL_INTERVAL_MS, signal)
  }
}
