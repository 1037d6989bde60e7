import { Readable } from 'node:stream'
import type { Agent } from '../../../agent/agent.ts'
import type { LocalEngine } from '../../../agent/engine/local-engine.ts'
import { digestOf } from '../../../agent/engine/registry/digest.ts'
import { MEDIA } from '../../../agent/engine/registry/manifest.ts'
import type { PullSource } from '../../../agent/engine/registry/pull-image.ts'
import { PUSHED_IMAGES_RPC } from '../../api/codec/methods.ts'
import { parseReference, splitRepository } from '../../api/engine/image-reference.ts'
import type { ResolveImageResponse } from '../../api/swarm/images.ts'
import type { PushedImage } from '../../api/swarm/objects.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { fetchFromHolders, type HolderParts, type ReadFromHolder } from './holders.ts'
import { readJsonBlob } from './image-blobs.ts'

/** Time for the managers to resolve a name, if this node has a version of the image, and if it has none. */
const RESOLVE_MS = { here: 2_000, missing: 30_000 }

export interface PushedImagePullerParts extends HolderParts {
  readonly call: Agent['call']
  readonly pullFrom: LocalEngine['pullFrom']
}

/** Pulls pushed images for tasks from the managers into this node's engine. Disposal aborts the pulls. */
export class PushedImagePuller implements Disposable {
  readonly #parts: PushedImagePullerParts
  readonly #life = new AbortController()

  constructor(parts: PushedImagePullerParts) {
    this.#parts = parts
  }

  /** See PullPushedImage. */
  async pull(name: string, isHere: boolean): Promise<boolean> {
    const { signal } = this.#life
    const { image, managers } = await this.#resolve(name, isHere)
    if (image === undefined) return false
    const pull = (read: ReadFromHolder): Promise<void> =>
      this.#parts.pullFrom(sourceOf(image, read), parseReference(name), signal)
    await fetchFromHolders(this.#parts, { image, managers }, pull, signal)
    return true
  }

  [Symbol.dispose](): void {
    this.#life.abort(new Error('stopped'))
  }

  async #resolve(reference: string, isHere: boolean): Promise<ResolveImageResponse> {
    const options = { signal: this.#life.signal, timeoutMs: isHere ? RESOLVE_MS.here : RESOLVE_MS.missing }
    try {
      return await this.#parts.call(PUSHED_IMAGES_RPC.resolve, { reference }, options)
    } catch (error) {
      this.#life.signal.throwIfAborted()
      // Without an answer only a digest may go to a registry, where a tag of that name could be a stranger's image.
      if (hasCode(error, 'no-such-method') || reference.includes('@')) return { managers: [] }
      throw error
    }
  }
}

/** One image of one holder, as a repository. The pull verifies the layers. */
function sourceOf({ repository, digest }: PushedImage, read: ReadFromHolder): PullSource {
  const readVerified = async (wanted: string, signal?: AbortSignal): Promise<Buffer> => {
    const bytes = await readJsonBlob(read(wanted, 0, signal))
    if (digestOf(bytes) !== wanted) throw new ShoalError('internal', 'blob-mismatch', `its blob ${wanted} is damaged`)
    return bytes
  }
  return {
    path: splitRepository(repository).path,
    manifestDigest: async () => digest,
    manifest: async (_, signal) => ({
      bytes: await readVerified(digest, signal),
      mediaType: MEDIA.ociManifest,
      digest,
    }),
    smallBlob: (wanted, _bytesMax, signal) => readVerified(wanted, signal),
    blob: async (wanted, startByte, signal) => ({
      startByte,
      body: Readable.from(read(wanted, startByte, signal), { objectMode: false }),
    }),
  }
}
