import { parseImageConfig } from '../../../agent/engine/image/image-config.ts'
import type { ImageStore } from '../../../agent/engine/image/image-store.ts'
import { make } from '../../api/codec/codec.ts'
import { PUSHED_IMAGES_RPC } from '../../api/codec/methods.ts'
import { parseReference } from '../../api/engine/image-reference.ts'
import type {
  BuilderJson,
  StoreBuildRequest,
  StoredImageJson,
  StoreFolderRequest,
} from '../../api/engine/pushed-image-json.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import type { ListImagesResponse } from '../../api/swarm/images.ts'
import type { PushedImage } from '../../api/swarm/objects.ts'
import { ShoalError } from '../../base/errors.ts'
import { sha256Digest } from '../../system/sha256.ts'
import { managerCaller } from '../api/call-manager.ts'
import type { BuilderNodes } from './builder-nodes.ts'
import { platformsOf, readJsonBlob, type ImageBlobs, type ImageContent } from './image-blobs.ts'
import { engineBlob } from './node-routes.ts'
import type { PushedImagesParts } from './pushed-images-backend.ts'

/** The platform of a folder, which fits every node. */
const NO_ARCHITECTURE = 'unknown'

export interface StackImagesParts {
  readonly swarm: PushedImagesParts['swarm']
  readonly blobs: ImageBlobs
  readonly engineImages: ImageStore
  readonly nodes: BuilderNodes
}

type Name = Pick<PushedImage, 'repository' | 'tag'>

/** Makes the results of builds, and folders, pushed images that go with their stack. */
export class StackImages {
  readonly #parts: StackImagesParts
  readonly #call: ReturnType<typeof managerCaller>

  constructor(parts: StackImagesParts) {
    this.#parts = parts
    this.#call = managerCaller(parts.swarm, () => outdated(['the leader']))
  }

  async builders(signal: AbortSignal): Promise<readonly BuilderJson[]> {
    return (await this.#list(signal)).nodes.map(node => ({
      ID: node.nodeId,
      Hostname: node.hostname,
      Architecture: node.architecture,
      Self: this.#isSelf(node.nodeId),
      Manager: node.manager,
      Labelled: node.labelled,
      Available: node.available && node.capable,
      Outdated: !node.capable,
    }))
  }

  /** A version that was built from the same inputs stays, since steps that run again give other bytes. */
  async storeBuild({ Name, Stack, Results, Fresh }: StoreBuildRequest, signal: AbortSignal): Promise<StoredImageJson> {
    const { blobs } = this.#parts
    const name = readName(Name)
    const cluster = await this.#list(signal)
    const all = Results.map(({ Inputs }) => Inputs)
    const inputs = all.includes('') ? '' : sha256Digest(all.join())
    const record = (content: ImageContent) => this.#record({ ...content, ...name }, { stack: Stack, inputs }, signal)
    const earlier = Fresh || inputs === '' ? undefined : await this.#builtFrom(inputs, name, cluster)
    const ports = new Set<string>()
    for (const { Node, Image } of Results) {
      await this.#take(Node, Image, Fresh, signal)
      const { config, rootfs } = parseImageConfig(await readJsonBlob(blobs.folder.read(Image)))
      for (const port of Object.keys(config?.ExposedPorts ?? {})) ports.add(port)
      const layers = earlier === undefined ? (rootfs?.diff_ids ?? []) : []
      for (const diffId of layers) await this.#take(Node, diffId, Fresh, signal)
    }
    const configs = Results.map(({ Image }) => Image)
    if (earlier === undefined) return { ...answerOf(await blobs.commit(configs, record), cluster), Ports: [...ports] }
    await record(earlier)
    blobs.release(configs)
    return { ...answerOf(earlier, cluster), Ports: [...ports] }
  }

  /** Undefined while the tar is missing. */
  async storeFolder(request: StoreFolderRequest, signal: AbortSignal): Promise<StoredImageJson | undefined> {
    const { blobs } = this.#parts
    const name = readName(request.Name)
    const cluster = await this.#list(signal)
    if (!(await this.#has(request.Layer))) return undefined
    const rootfs = { type: 'layers', diff_ids: [request.Layer] }
    const config = Buffer.from(JSON.stringify({ architecture: NO_ARCHITECTURE, os: 'linux', config: {}, rootfs }))
    const digest = sha256Digest(config)
    if (!(await this.#has(digest))) await blobs.folder.write(digest, [config])
    const owner = { stack: request.Stack, inputs: '' }
    return answerOf(await blobs.commit([digest], each => this.#record({ ...each, ...name }, owner, signal)), cluster)
  }

  /** A manager of 0.1.0 would drop the owners of images, and the blobs of an index. */
  async #list(signal: AbortSignal): Promise<ListImagesResponse> {
    const cluster = await this.#call(PUSHED_IMAGES_RPC.list, {}, signal)
    if (cluster.nodes.length === 0) throw outdated(['the leader'])
    const old = cluster.nodes.filter(({ manager, capable }) => manager && !capable)
    if (old.length > 0) throw outdated(old.map(({ hostname }) => hostname))
    return cluster
  }

  /** The newest version with these inputs, unless its blobs are out of reach, as after a restore. */
  async #builtFrom(inputs: string, name: Name, cluster: ListImagesResponse): Promise<PushedImage | undefined> {
    const found = cluster.images.findLast(
      ({ repository, tag, owner }) => repository === name.repository && tag === name.tag && owner?.inputs === inputs,
    )
    if (found === undefined || (await this.#parts.blobs.missingOf(found.digest)).length === 0) return found
    const others = cluster.managers.filter(({ nodeId, ready }) => ready && !this.#isSelf(nodeId))
    return others.some(({ nodeId }) => found.holders.includes(nodeId)) ? found : undefined
  }

  /**
   * Copies a blob that this manager lacks from the engine that has built it.
   * @param verifies reads one that is here, and replaces it if it is damaged
   */
  async #take(nodeId: string, digest: string, verifies: boolean, signal: AbortSignal): Promise<void> {
    const { blobs, engineImages, nodes } = this.#parts
    signal.throwIfAborted()
    if ((await this.#has(digest)) && (!verifies || (await blobs.folder.verify(digest)))) return
    if (!this.#isSelf(nodeId)) return blobs.folder.write(digest, nodes.read(nodeId, digest, signal))
    const isLayer = engineImages.find(digest) === undefined
    return blobs.folder.write(digest, await engineBlob(engineImages, digest), { isVerified: isLayer })
  }

  /** Also keeps the blob until its image is recorded. */
  async #has(digest: string): Promise<boolean> {
    const { blobs } = this.#parts
    // Checks the digest's form before it is leased.
    await blobs.folder.sizeOf(digest)
    blobs.lease(digest)
    return (await blobs.folder.sizeOf(digest)) !== undefined
  }

  async #record(
    image: ImageContent & Name,
    owner: { readonly stack: string; readonly inputs: string },
    signal: AbortSignal,
  ): Promise<void> {
    await this.#call(PUSHED_IMAGES_RPC.record, { image: make('PushedImage', { ...image, owner }) }, signal)
  }

  #isSelf(nodeId: string): boolean {
    return nodeId === this.#parts.swarm.ownManager?.nodeId
  }
}

function readName(text: string): Name {
  const { repository, tag = 'latest', digest } = parseReference(text)
  if (digest === undefined) return { repository, tag }
  throw new ShoalError('invalid-argument', 'bad-parameter', `cannot store an image as ${text}; give it a tag`)
}

function answerOf(content: ImageContent, { nodes, outdatedNodes }: ListImagesResponse): StoredImageJson {
  const platforms = platformsOf(content).filter(({ architecture }) => architecture !== NO_ARCHITECTURE)
  const Warnings: string[] = []
  const old = nodes.filter(({ capable }) => !capable).map(({ hostname }) => hostname)
  const what = platforms.length === 0 ? 'mounted folders' : 'images for several processors'
  if (platforms.length !== 1 && old.length > 0)
    Warnings.push(`${what} need ${versionNeeded('cluster-builds')}, so tasks fail on ${old.join(', ')}`)
  else if (outdatedNodes.length > 0)
    Warnings.push(`pushed images need ${versionNeeded('pushed-images')}, so tasks fail on ${outdatedNodes.join(', ')}`)
  const wanted = platforms.map(({ architecture }) => architecture)
  if (wanted.length > 0 && !nodes.some(({ architecture }) => wanted.includes(architecture)))
    Warnings.push(`the image is for ${wanted.join(', ')}, which no node has`)
  const Platforms = platforms.map(({ os, architecture }) => ({ Architecture: architecture, OS: os }))
  return { Digest: content.digest, Platforms, Ports: [], Warnings }
}

function outdated(managers: readonly string[]): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'managers-outdated',
    `builds in the cluster and mounted folders need ${versionNeeded('cluster-builds')} on all managers; ` +
      `upgrade ${managers.join(', ')} first`,
  )
}
