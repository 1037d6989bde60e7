import { hasCode } from '../../../src/base/errors.ts'
import type { TarMember } from './image-archive.ts'
import type { UnpackedLayer } from './layer-store.ts'
import type { LoadOptions } from './load-images.ts'
import { shortDigest } from './progress.ts'

const BLOB = /^blobs\/(sha256)\/([0-9a-f]{64})$/

/**
 * Unpacks an archive's layers while it streams in, so that their files are written only once. The manifest that assigns
 * them to images comes last. Dispose drops the layers that no image has claimed.
 */
export class ArrivingLayers implements AsyncDisposable {
  readonly #options: Pick<LoadOptions, 'store' | 'quiet' | 'progress' | 'signal'>
  readonly #unpacked = new Map<string, UnpackedLayer | { readonly refusal: unknown }>()
  readonly #sizes = new Map<string, number>()
  readonly #unpins: (() => Promise<unknown>)[] = []

  constructor(options: Pick<LoadOptions, 'store' | 'quiet' | 'progress' | 'signal'>) {
    this.#options = options
  }

  /** Unpacks a tar entry, unless its name is the digest of a layer that the store has. @throws `disk-full` */
  async take({ name, path, sizeBytes }: TarMember, contents: AsyncIterable<Uint8Array>): Promise<void> {
    const { store, signal } = this.#options
    const diffId = BLOB.exec(name)?.slice(1).join(':')
    if (diffId !== undefined) {
      this.#unpins.push(await store.pin([diffId]))
      if ((await store.layers.get(diffId)) !== undefined) return
    }
    try {
      this.#unpacked.set(path, await store.layers.unpack(contents, signal))
      this.#sizes.set(path, sizeBytes)
    } catch (error) {
      signal.throwIfAborted()
      // The entry may not be a layer at all, so keep the error until an image claims it.
      if (!hasCode(error, 'malformed-image')) throw error
      this.#unpacked.set(path, { refusal: error })
    }
  }

  /**
   * Adds the layer to the store if it was unpacked. Progress is reported only now: some clients disconnect at the first
   * line of the response, so it must wait for the whole archive.
   * @throws `malformed-image`
   */
  async keep(path: string, diffId: string): Promise<boolean> {
    const layer = this.#unpacked.get(path)
    if (layer === undefined) return false
    if ('refusal' in layer) throw layer.refusal
    const { store, quiet, progress } = this.#options
    await store.layers.keep(layer, diffId)
    const sizeBytes = this.#sizes.get(path) ?? 0
    if (!quiet) progress.figure(shortDigest(diffId), 'Loading layer', sizeBytes, sizeBytes)
    return true
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const layer of this.#unpacked.values()) if (!('refusal' in layer)) await layer[Symbol.asyncDispose]()
    for (const unpin of this.#unpins) await unpin()
  }
}
