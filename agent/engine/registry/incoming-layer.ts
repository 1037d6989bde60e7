import { hasCode } from '../../../src/base/errors.ts'
import type { Limiter } from '../../../src/base/async/limiter.ts'
import { GrowingFile } from '../files/growing-file.ts'
import type { LayerBlob, UnpackedLayer } from '../image/layer-store.ts'
import { shortDigest } from '../image/progress.ts'
import type { Descriptor } from './manifest.ts'
import type { PullSurroundings } from './pull-image.ts'
import { RegistryRefusal } from './registry-error.ts'

type IncomingLayerDeps = Pick<PullSurroundings, 'store' | 'downloads' | 'progress' | 'signal'>

/**
 * A layer that is unpacked while its blob is downloaded. It enters the store only after the blob's digest is verified.
 * Dispose drops what was not kept; abort the signal first if the download has not ended.
 */
export class IncomingLayer implements AsyncDisposable {
  readonly #diffId: string
  readonly #layer: Descriptor
  readonly #blob: LayerBlob | undefined
  readonly #deps: IncomingLayerDeps
  readonly #file: GrowingFile
  readonly #restarted = new AbortController()
  #shownBytes = 0
  /** The early unpack's result; undefined if keep() must do the work. Rejects only on abort, or with `disk-full`. */
  readonly unpacked: Promise<UnpackedLayer | undefined>

  /** @param limiter limits the layers that are unpacked at once */
  constructor(diffId: string, layer: Descriptor, repository: string, limiter: Limiter, deps: IncomingLayerDeps) {
    this.#diffId = diffId
    this.#layer = layer
    this.#deps = deps
    // Only a compressed blob is stored, to preserve its digest. An uncompressed layer's digest is its diff id, so its
    // tar need not be kept whole.
    this.#blob =
      layer.digest === diffId ? undefined : { digest: layer.digest, sizeBytes: layer.size, repositories: [repository] }
    this.#file = new GrowingFile(() => deps.downloads.openFile(layer.digest))
    this.unpacked = this.#unpack(limiter)
  }

  /** Reports how many bytes of the blob are in its file. */
  grow(bytes: number): void {
    this.#file.grow(bytes)
  }

  /** Reports that the download restarted. What was unpacked so far may not match the blob that is finally verified. */
  restart(): void {
    if (this.#file.length > 0) this.#restarted.abort()
  }

  /** Reports that the blob is complete and verified. */
  end(path: string): void {
    this.#file.end(path, this.#layer.size)
  }

  /** Adds the layer to the store. @param path the verified blob's file @throws RegistryRefusal, `disk-full` */
  async keep(path: string): Promise<void> {
    const { store, progress, signal } = this.#deps
    const blob = this.#blob
    try {
      const unpacked = await this.unpacked
      if (unpacked !== undefined) await store.layers.keep(unpacked, this.#diffId, blob)
      else if (!(await this.#isStored()))
        await store.layers.addFile(path, this.#diffId, { ...(blob && { blob }), signal, onRead: this.#onRead })
    } catch (error) {
      // A concurrent pull may have stored the layer and released the file.
      if (!(await this.#isStored()))
        throw hasCode(error, 'malformed-image')
          ? new RegistryRefusal(200, 'LAYER', `failed to register layer: ${(error as Error).message}`)
          : error
    }
    // A small layer is unpacked before its download is verified, but clients still expect an "Extracting" line.
    if (this.#shownBytes < this.#layer.size) this.#onRead(this.#layer.size)
    progress.update(shortDigest(this.#layer.digest), 'Pull complete')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await (await this.unpacked.catch(() => undefined))?.[Symbol.asyncDispose]()
  }

  async #unpack(limiter: Limiter): Promise<UnpackedLayer | undefined> {
    const signal = AbortSignal.any([this.#deps.signal, this.#restarted.signal])
    try {
      // Wait for the first byte before entering the limiter, so that a queued download blocks no other layer.
      await this.#file.reach(1, signal)
      return await limiter.run(async () => {
        signal.throwIfAborted()
        if (await this.#isStored()) return undefined
        // `isKept`: the store saves the blob's file as it is, besides the unpacked files.
        const options = { isKept: this.#blob !== undefined, onRead: this.#onRead, signal }
        return this.#deps.store.layers.unpackGrowing(this.#file, options)
      })
    } catch (error) {
      this.#deps.signal.throwIfAborted()
      if (hasCode(error, 'disk-full')) throw error
      // Ignore the error: the bytes were unverified, and the decompression limit was based on a partial download.
      // keep() unpacks again from the complete blob.
      return undefined
    }
  }

  async #isStored(): Promise<boolean> {
    return (await this.#deps.store.layers.get(this.#diffId)) !== undefined
  }

  /** Reports extraction progress, but only after the download: clients show one bar for each layer. */
  readonly #onRead = (bytes: number): void => {
    if (this.#file.path === undefined) return
    this.#shownBytes = bytes
    this.#deps.progress.figure(shortDigest(this.#layer.digest), 'Extracting', bytes, this.#layer.size)
  }
}
