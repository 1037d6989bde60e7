/**
 * Copies a whole image from node to node when its registry fails. The receiver requests numbered parts in place of a
 * blob's offset: 0 is the ImageHeader, and the layers follow.
 */
import type { Agent } from '../../../../agent/agent.ts'
import { parseImageConfig } from '../../../../agent/engine/image/image-config.ts'
import { ImageStore } from '../../../../agent/engine/image/image-store.ts'
import { digestOf } from '../../../../agent/engine/registry/digest.ts'
import { MEDIA, parseManifest } from '../../../../agent/engine/registry/manifest.ts'
import { parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import { SHARED_LAYERS_RPC } from '../../../api/generated/methods.ts'
import type { BlobOffer } from '../../../api/generated/shared-layers.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { hasCode } from '../../../base/errors.ts'
import { receiveBlob } from './blob-transfer.ts'
import { LocalOffers, type LocalOffersDeps } from './local-offers.ts'

const RECONNECT_MS = 3_000
const OUTDATED_LEADER_RETRY_MS = 60_000
const LEADER_TIMEOUT_MS = 10_000
const HOLDERS_MAX = 5
const HEADER_BYTES_MAX = 32 * 2 ** 20

export interface ImageCopiesDeps extends LocalOffersDeps, Pick<Agent, 'call' | 'stream'> {
  readonly store: ImageStore
}

export interface ImageHeader {
  readonly config: string
  readonly manifests: readonly string[]
  /** The image's name by digest, which marks it as one from a registry. */
  readonly pinned: string
}

export class ImageCopies implements AsyncDisposable {
  readonly #deps: ImageCopiesDeps
  readonly #offers: LocalOffers
  readonly #group: TaskGroup

  constructor(deps: ImageCopiesDeps) {
    this.#deps = deps
    this.#offers = new LocalOffers(deps)
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    this.#group.run('offer images to other nodes', signal => this.#serve(signal))
  }

  /** @returns whether another node has delivered the image */
  async copy(image: string): Promise<boolean> {
    const { call, isOn, clock, logger } = this.#deps
    const { signal } = this.#group
    for (const triedNodeIds: string[] = []; isOn() && triedNodeIds.length < HOLDERS_MAX;) {
      const found = await call(
        SHARED_LAYERS_RPC.findImage,
        { image, triedNodeIds },
        { signal, timeoutMs: LEADER_TIMEOUT_MS },
      ).catch(() => undefined)
      if (found?.holder === undefined) break
      const { nodeId, address, offer } = found.holder
      triedNodeIds.push(nodeId)
      if (offer === undefined) continue
      try {
        await this.#receive(image, part => receiveBlob({ address, offer }, part, clock, signal), found.isManager)
        logger.info('copied an image from another node, since its registry fails', { image, address })
        return true
      } catch (err) {
        logger.warn('failed to copy an image from another node', { image, address, err })
      }
    }
    return false
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#offers[Symbol.dispose]()
    await this.#group[Symbol.asyncDispose]()
  }

  async #serve(signal: AbortSignal): Promise<void> {
    const { call, stream, clock, logger } = this.#deps
    for (; ; await clock.sleep(RECONNECT_MS, signal))
      try {
        for await (const request of stream(SHARED_LAYERS_RPC.watchRequests, {}, signal))
          await call(
            SHARED_LAYERS_RPC.offerImage,
            { ...request, offer: await this.#offer(request.image) },
            { signal, timeoutMs: LEADER_TIMEOUT_MS },
          )
      } catch (err) {
        logger.debug('the stream of requests for images has ended', { err })
        if (hasCode(err, 'no-such-method')) await clock.sleep(OUTDATED_LEADER_RETRY_MS, signal)
      }
  }

  /** An image that was only built or loaded here stays here, since its tag may mean another image elsewhere. */
  async #offer(name: string): Promise<BlobOffer | undefined> {
    const { store, isOn } = this.#deps
    const image = store.find(name)
    const pinned = image && store.digestsOf(image.id).find(key => key.startsWith(`${parseReference(name).repository}@`))
    if (image === undefined || pinned === undefined || !isOn()) return undefined
    await store.noteUse(image.id, 'task')
    return this.#offers.add(async function* (part) {
      const diffId = image.diffIds[part - 1]
      if (diffId !== undefined) {
        yield* store.layers.tar(diffId)
        return
      }
      const config = (await store.configBytes(image.id)).toString()
      yield Buffer.from(
        JSON.stringify({ config, manifests: await store.manifests(image.id), pinned } satisfies ImageHeader),
      )
    }).wire
  }

  /** @param isTrusted the holder is a manager, which could run any image on this node anyway */
  async #receive(name: string, read: (part: number) => AsyncIterable<Buffer>, isTrusted: boolean): Promise<void> {
    const { store } = this.#deps
    const reference = parseReference(name)
    const header = await readHeader(read(0))
    if (!isTrusted && !leadsToConfig(reference.digest ?? '', header))
      throw new Error('it cannot prove the digest of its image')
    const config = Buffer.from(header.config)
    const diffIds = parseImageConfig(config).rootfs?.diff_ids ?? []
    const unpin = await store.pin(diffIds)
    try {
      for (const [at, diffId] of diffIds.entries()) {
        if ((await store.layers.get(diffId)) !== undefined) continue
        await using layer = await store.layers.unpack(read(at + 1))
        if (layer.diffId !== diffId) throw new Error(`its layer ${diffId} is damaged`)
        await store.layers.keep(layer)
      }
      const { id } = await store.add(config, {}, 'task')
      await store.addManifests(id, header.manifests)
      await store.name(referenceKey(reference), id, ...(isTrusted ? [header.pinned] : []))
    } finally {
      await unpin()
    }
  }
}

async function readHeader(chunks: AsyncIterable<Buffer>): Promise<ImageHeader> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    if ((bytes += chunk.length) > HEADER_BYTES_MAX) throw new Error('it sends too much')
    parts.push(chunk)
  }
  return JSON.parse(Buffer.concat(parts).toString()) as ImageHeader
}

/** Whether the manifests lead from the digest to the config, which in turn names the content of each layer. */
export function leadsToConfig(digest: string, header: Pick<ImageHeader, 'config' | 'manifests'>): boolean {
  const bytes = header.manifests.map(text => Buffer.from(text)).find(each => digestOf(each) === digest)
  if (bytes === undefined) return false
  const manifest = parseManifest(bytes, MEDIA.ociManifest)
  if (manifest.kind === 'image') return manifest.config.digest === digestOf(Buffer.from(header.config))
  return manifest.manifests.some(entry => leadsToConfig(entry.digest, header))
}
