import { parseImageConfig } from '../../../../agent/engine/image/image-config.ts'
import type { ImageStore } from '../../../../agent/engine/image/image-store.ts'
import { make } from '../../../api/codec/codec.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import {
  BUILDER_LABEL,
  type BuilderJson,
  type BuildResultJson,
  type StoreBuildRequest,
  type StoredImageJson,
  type StoreFolderRequest,
} from '../../../api/engine/pushed-image-json.ts'
import type { ListImagesResponse } from '../../../api/generated/images.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { outOfScope } from '../../../api/swarm/stack-scope.ts'
import { KeyedMutex } from '../../../base/async/keyed-mutex.ts'
import { ShoalError } from '../../../base/errors.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import { sha256Digest } from '../../../system/sha256.ts'
import { type HostBuilds, readEngineBlob } from '../node/host-builds.ts'
import { readJsonBlob, type ImageBlobs, type ImageContentSummary, platformsOf } from '../node/image-blobs.ts'
import type { Deployer, DeployerUploads, WriteBlob } from './deployer-uploads.ts'
import type { PushedImagesDeps } from './push-routes.ts'
import type { RemoteBuilders } from './remote-builders.ts'

/** The architecture of an image that only holds a folder, and can be mounted on any node. */
const FOLDER_IMAGE_ARCHITECTURE = 'unknown'

export interface StackImagesDeps {
  readonly swarm: PushedImagesDeps['swarm']
  readonly blobs: ImageBlobs
  readonly engineImages: ImageStore
  readonly nodes: RemoteBuilders
  readonly builds: Pick<HostBuilds, 'hasBuilt'>
  readonly uploads: DeployerUploads
}

type ImageName = Pick<PushedImage, 'repository' | 'tag'>

/** Stores build results and uploaded folders as pushed images that are owned by a stack, and removed with it. */
export class StackImages {
  readonly #deps: StackImagesDeps
  readonly #call: ReturnType<typeof managerCaller>
  /** A result that gets several names is stored for one at a time, so that its blobs are copied once. */
  readonly #storing = new KeyedMutex()

  constructor(deps: StackImagesDeps) {
    this.#deps = deps
    this.#call = managerCaller(deps.swarm, () => managersOutdatedError(['the leader']))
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

  /**
   * Returns the node if a deployer may build on it. This enforces the builder label on the server, whichever node the
   * client chose.
   * @throws `out-of-scope`
   */
  async deployerBuilder(nodeId: string, signal: AbortSignal): Promise<BuilderJson> {
    const all = await this.builders(signal)
    const labelled = all.filter(({ Labelled, Available }) => Labelled && Available)
    const candidates = labelled.length > 0 ? labelled : all.filter(({ Self, Available }) => Self || Available)
    const builder = candidates.find(({ ID }) => ID === nodeId)
    if (builder !== undefined) return builder
    const need = labelled.length > 0 ? `the label ${BUILDER_LABEL}` : versionNeeded('cluster-builds')
    throw outOfScope(`a deployer builds only on nodes that are up and have ${need}`)
  }

  /**
   * Copies a build's results to this manager and records the image. An existing version with the same build inputs is
   * reused, because running the steps again would give a different digest.
   */
  async storeBuild(
    request: StoreBuildRequest,
    deployer: Deployer | undefined,
    signal: AbortSignal,
  ): Promise<StoredImageJson> {
    return this.#storing.run(`${request.Stack} ${request.Results[0]?.Image}`, () =>
      this.#storeBuild(request, deployer, signal),
    )
  }

  async #storeBuild(
    { Name, Stack, Results, Fresh }: StoreBuildRequest,
    deployer: Deployer | undefined,
    signal: AbortSignal,
  ): Promise<StoredImageJson> {
    const { blobs, uploads } = this.#deps
    const name = parseRepositoryAndTag(Name)
    const cluster = await this.#list(signal)
    if (deployer !== undefined) for (const result of Results) await this.#checkBuiltForStack(Stack, result, signal)
    const all = Results.map(({ Inputs }) => Inputs)
    const owner = { stack: Stack, inputs: all.includes('') ? '' : sha256Digest(all.join()) }
    const record = (content: ImageContentSummary) => this.#record({ ...content, ...name, owner }, deployer, signal)
    const earlier = Fresh || owner.inputs === '' ? undefined : await this.#findByInputs(owner.inputs, name, cluster)
    const options = { verifies: Fresh, write: deployer && uploads.writer(deployer, cluster.images), signal }
    const configs = Results.map(({ Image }) => Image)
    const [ports, taken] = [new Set<string>(), [...configs]]
    for (const { Node, Image } of Results) {
      await this.#copyBlob(Node, Image, options)
      const { config, rootfs } = parseImageConfig(await readJsonBlob(blobs.folder.read(Image)))
      for (const port of Object.keys(config?.ExposedPorts ?? {})) ports.add(port)
      const layers = earlier === undefined ? (rootfs?.diff_ids ?? []) : []
      for (const diffId of layers) await this.#copyBlob(Node, diffId, options)
      taken.push(...layers)
    }
    if (earlier !== undefined) await record(earlier).then(() => blobs.release(configs))
    const content = earlier ?? (await blobs.commit(configs, record))
    uploads.clearPending(Stack, taken)
    return { ...toStoredImageJson(content, cluster), Ports: [...ports] }
  }

  /** Records a folder's tar as an image. Undefined if the tar is missing, or the deployer did not upload it itself. */
  async storeFolder(
    { Name, Stack, Layer }: StoreFolderRequest,
    deployer: Deployer | undefined,
    signal: AbortSignal,
  ): Promise<StoredImageJson | undefined> {
    const { blobs, uploads } = this.#deps
    const name = parseRepositoryAndTag(Name)
    const cluster = await this.#list(signal)
    if ((deployer !== undefined && !uploads.hasUploaded(Stack, Layer)) || !(await this.#leaseAndCheckStored(Layer)))
      return undefined
    const rootfs = { type: 'layers', diff_ids: [Layer] }
    const config = Buffer.from(
      JSON.stringify({ architecture: FOLDER_IMAGE_ARCHITECTURE, os: 'linux', config: {}, rootfs }),
    )
    const digest = sha256Digest(config)
    if (!(await this.#leaseAndCheckStored(digest))) await blobs.folder.write(digest, [config])
    const owner = { stack: Stack, inputs: '' }
    const content = await blobs.commit([digest], each => this.#record({ ...each, ...name, owner }, deployer, signal))
    uploads.clearPending(Stack, [Layer])
    return toStoredImageJson(content, cluster)
  }

  /**
   * Checks that the image was built for this stack, since builders and managers also hold other stacks' images.
   * @throws `out-of-scope`
   */
  async #checkBuiltForStack(stack: string, { Node, Image }: BuildResultJson, signal: AbortSignal): Promise<void> {
    const { builds, nodes } = this.#deps
    if (this.#isSelf(Node) ? builds.hasBuilt(stack, Image) : await nodes.hasBuilt(Node, stack, Image, signal)) return
    throw outOfScope(`the image was not built for ${stack} since its builder started; build it again`)
  }

  /**
   * Lists the catalog and the nodes. Throws if a manager is outdated: version 0.1.0 would drop the owners of images,
   * and the blobs of multi-platform images.
   */
  async #list(signal: AbortSignal): Promise<ListImagesResponse> {
    const cluster = await this.#call(PUSHED_IMAGES_RPC.list, {}, signal)
    if (cluster.nodes.length === 0) throw managersOutdatedError(['the leader'])
    const old = cluster.nodes.filter(({ manager, capable }) => manager && !capable)
    if (old.length > 0) throw managersOutdatedError(old.map(({ hostname }) => hostname))
    return cluster
  }

  /** Finds the newest version with these build inputs, unless its blobs are unavailable, as after a restore. */
  async #findByInputs(inputs: string, name: ImageName, cluster: ListImagesResponse): Promise<PushedImage | undefined> {
    const found = cluster.images.findLast(
      ({ repository, tag, owner }) => repository === name.repository && tag === name.tag && owner?.inputs === inputs,
    )
    if (found === undefined || (await this.#deps.blobs.missingBlobs(found.digest)).length === 0) return found
    const others = cluster.managers.filter(({ nodeId, ready }) => ready && !this.#isSelf(nodeId))
    return others.some(({ nodeId }) => found.holders.includes(nodeId)) ? found : undefined
  }

  /**
   * Copies a blob that this manager lacks from the engine that built it.
   * @param options.verifies also checks an existing blob, and replaces it if it is corrupt
   * @param options.write the quota-enforcing writer, for a deployer
   */
  async #copyBlob(
    nodeId: string,
    digest: string,
    options: { readonly verifies: boolean; readonly write: WriteBlob | undefined; readonly signal: AbortSignal },
  ): Promise<void> {
    const { blobs, engineImages, nodes } = this.#deps
    const { verifies, write, signal } = options
    signal.throwIfAborted()
    if ((await this.#leaseAndCheckStored(digest)) && (!verifies || (await blobs.folder.verify(digest)))) return
    const isLocal = this.#isSelf(nodeId)
    const chunks = isLocal ? await readEngineBlob(engineImages, digest) : nodes.read(nodeId, digest, signal)
    if (write !== undefined) return write(digest, chunks)
    return blobs.folder.write(digest, chunks, { isVerified: isLocal && engineImages.find(digest) === undefined })
  }

  /** Whether this manager has the blob. Also protects it from garbage collection until its image is recorded. */
  async #leaseAndCheckStored(digest: string): Promise<boolean> {
    const { blobs } = this.#deps
    // Called only to validate the digest before it is leased.
    await blobs.folder.sizeOf(digest)
    blobs.lease(digest)
    return (await blobs.folder.sizeOf(digest)) !== undefined
  }

  async #record(
    image: ImageContentSummary & ImageName & { readonly owner: { readonly stack: string; readonly inputs: string } },
    deployer: Deployer | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const request = { image: make('PushedImage', image), deployer: deployer && { stacks: deployer.scope } }
    await this.#call(PUSHED_IMAGES_RPC.record, request, signal)
  }

  #isSelf(nodeId: string): boolean {
    return nodeId === this.#deps.swarm.ownManager?.nodeId
  }
}

function parseRepositoryAndTag(text: string): ImageName {
  const { repository, tag = 'latest', digest } = parseReference(text)
  if (digest === undefined) return { repository, tag }
  throw new ShoalError('invalid-argument', 'bad-parameter', `cannot store an image as ${text}; give it a tag`)
}

function managersOutdatedError(managers: readonly string[]): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'managers-outdated',
    `builds in the cluster and mounted folders need ${versionNeeded('cluster-builds')} on all managers; ` +
      `upgrade ${managers.join(', ')} first`,
  )
}

/** Builds the API response for a stored image, with warnings about nodes that cannot run it. */
function toStoredImageJson(
  content: ImageContentSummary,
  { nodes, outdatedNodes }: ListImagesResponse,
): StoredImageJson {
  const platforms = platformsOf(content).filter(({ architecture }) => architecture !== FOLDER_IMAGE_ARCHITECTURE)
  const Warnings: string[] = []
  const old = nodes.filter(({ capable }) => !capable).map(({ hostname }) => hostname)
  const what = platforms.length === 0 ? 'mounted folders' : 'multi-platform images'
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
