import { Readable } from 'node:stream'
import type { Agent } from '../../../../agent/agent.ts'
import type { FindPushedImage } from '../../../../agent/build/buildkit/control/cluster-build.ts'
import { choosePlatform, platformText } from '../../../../agent/engine/image/platform.ts'
import type { LocalEngine } from '../../../../agent/engine/local-engine.ts'
import { digestOf } from '../../../../agent/engine/registry/digest.ts'
import { MEDIA } from '../../../../agent/engine/registry/manifest.ts'
import type { PullSource } from '../../../../agent/engine/registry/pull-image.ts'
import { parseReference, splitRepository } from '../../../api/engine/image-reference.ts'
import type { ResolveImageResponse } from '../../../api/generated/images.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { abortable } from '../../../base/async/abort.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { fetchFromHolders, type HolderDeps, type ReadFromHolder } from './holders.ts'
import { readJsonBlob, parsePushedManifest } from './image-blobs.ts'

/** Timeouts for resolving a name at the managers: short if this node has a version of the image, else long. */
const RESOLVE_TIMEOUT_MS = { here: 2_000, missing: 30_000 }

export interface PushedImagePullerDeps extends HolderDeps {
  readonly call: Agent['call']
  readonly pullFrom: LocalEngine['pullFrom']
}

/** Pulls pushed images for tasks from the managers into this node's engine. Disposal aborts the pulls. */
export class PushedImagePuller implements Disposable {
  readonly #deps: PushedImagePullerDeps
  readonly #stopped = new AbortController()

  constructor(deps: PushedImagePullerDeps) {
    this.#deps = deps
  }

  /** Pulls a task's image from the managers. Returns false if it is not a pushed image. See PullPushedImage. */
  async pull(name: string, isLocal: boolean): Promise<boolean> {
    const { signal } = this.#stopped
    const { image, managers } = await this.#resolve(name, isLocal)
    if (image === undefined) return false
    const pull = (read: ReadFromHolder): Promise<void> =>
      this.#deps.pullFrom(managerAsImageSource(image, read), parseReference(name), signal)
    await fetchFromHolders(this.#deps, { image, managers }, pull, signal)
    return true
  }

  /**
   * Pulls one platform of a pushed image as a build's base image. It is stored under the digest of that platform's
   * manifest, because the index digest stands for the image that runs on this node.
   * @returns the pinned reference; undefined if no image was pushed under `name`
   * @throws ShoalError `no-matching-manifest` (not-found), `pushed-image-unavailable`, `out-of-scope`
   */
  async pullBase(
    { name, platform, stack }: Parameters<FindPushedImage>[0],
    cancel: AbortSignal,
  ): Promise<string | undefined> {
    const signal = AbortSignal.any([this.#stopped.signal, cancel])
    const { image, managers } = await abortable(this.#resolve(name, false, stack), signal)
    if (image === undefined) return undefined
    let digest: string | undefined
    const pull = async (read: ReadFromHolder): Promise<void> => {
      const source = managerAsImageSource(image, read)
      const top = parsePushedManifest((await source.manifest(image.digest, signal)).bytes)
      digest = top.kind === 'image' ? image.digest : choosePlatform(top.manifests, platform)?.digest
      if (digest === undefined) return
      await this.#deps.pullFrom(source, { repository: image.repository, tag: undefined, digest }, signal)
    }
    await fetchFromHolders(this.#deps, { image, managers }, pull, signal)
    if (digest !== undefined) return `${image.repository}@${digest}`
    const message = `the pushed image ${name} was not built for ${platformText(platform)}`
    throw new ShoalError('not-found', 'no-matching-manifest', message)
  }

  /** Returns the given addresses that belong to cluster nodes. */
  async findNodeAddresses(addresses: readonly string[]): Promise<readonly string[]> {
    const options = { signal: this.#stopped.signal, timeoutMs: RESOLVE_TIMEOUT_MS.missing }
    return (await this.#deps.call(PUSHED_IMAGES_RPC.findNodeAddresses, { addresses }, options)).addresses
  }

  [Symbol.dispose](): void {
    this.#stopped.abort(new Error('stopped'))
  }

  async #resolve(reference: string, isLocal: boolean, stack?: string): Promise<ResolveImageResponse> {
    const options = {
      signal: this.#stopped.signal,
      timeoutMs: isLocal ? RESOLVE_TIMEOUT_MS.here : RESOLVE_TIMEOUT_MS.missing,
    }
    try {
      return await this.#deps.call(PUSHED_IMAGES_RPC.resolve, { reference, stack }, options)
    } catch (error) {
      this.#stopped.signal.throwIfAborted()
      if (hasCode(error, 'out-of-scope')) throw error
      // If the managers fail, only a digest may fall back to a registry, where the tag could be a stranger's image.
      if (hasCode(error, 'no-such-method') || reference.includes('@')) return { managers: [] }
      throw error
    }
  }
}

/** Presents one image on one manager as a registry repository. The pull verifies the layers. */
function managerAsImageSource({ repository, digest }: PushedImage, read: ReadFromHolder): PullSource {
  const readVerified = async (wanted: string, signal?: AbortSignal): Promise<Buffer> => {
    const bytes = await readJsonBlob(read(wanted, 0, signal))
    if (digestOf(bytes) !== wanted) throw new ShoalError('internal', 'blob-mismatch', `its blob ${wanted} is damaged`)
    return bytes
  }
  return {
    path: splitRepository(repository).path,
    manifestDigest: async () => digest,
    manifest: async (wanted, signal) => ({
      bytes: await readVerified(wanted, signal),
      mediaType: MEDIA.ociManifest,
      digest: wanted,
    }),
    smallBlob: (wanted, _bytesMax, signal) => readVerified(wanted, signal),
    blob: async (wanted, startByte, signal) => ({
      startByte,
      body: Readable.from(read(wanted, startByte, signal), { objectMode: false }),
    }),
  }
}
