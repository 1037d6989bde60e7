import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import type { ImageStore } from '../../../../agent/engine/image/image-store.ts'
import { MEDIA } from '../../../../agent/engine/registry/manifest.ts'
import { make } from '../../../api/codec/codec.ts'
import type { DistributionInspect } from '../../../api/engine/engine-json.ts'
import { familiarRepository, parseReference } from '../../../api/engine/image-reference.ts'
import type {
  BlobList,
  PushedImageJson,
  PushImageRequest,
  PushImageResponse,
} from '../../../api/engine/pushed-image-json.ts'
import type { ImageHolder, ListImagesResponse } from '../../../api/generated/images.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { normalizeArchitecture } from '../../../api/swarm/task-images.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { isInScope, outOfScope } from '../../../api/swarm/stack-scope.ts'
import { messageOf, ShoalError, hasCode } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import { admin, ADMIN, ruledRoute, scoped, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import type { DescribeImage } from '../../../http/routes/distribution.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { empty, json } from '../../../http/server/reply.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import { imageName } from '../node/holders.ts'
import { platformsOf, type ImageBlobs, type ImageContentSummary } from '../node/image-blobs.ts'
import { type Deployer, authorizeIfDeployer, type DeployerUploads } from './deployer-uploads.ts'

/** Maximum number of digests in one request. An image has at most 125 layers. */
const DIGESTS_PER_REQUEST_MAX = 256
const INFLATE_CHUNK_BYTES = 256 * 1024
const BLOB_LIST_BODY = object({ Digests: STRINGS })
const PUSH_IMAGE_BODY = object({ Name: 'string', Config: 'string' })

/** Shoal extension: images that are pushed to the swarm instead of a registry. */
export interface PushedImagesBackend {
  list(signal: AbortSignal): Promise<readonly PushedImageJson[]>
  /** Describes a pushed image. Undefined if none has that name, or this host is not a manager. */
  readonly describe: DescribeImage
  /** Returns the blobs that the client must upload. The others are protected from garbage collection for its push. */
  findMissing(digests: readonly string[], signal: AbortSignal): Promise<readonly string[]>
  putBlob(digest: string, content: AsyncIterable<Uint8Array>): Promise<void>
  /** Stores a deployer's blob, attributes it to the stack, and counts it against the deployer's disk quota. */
  putDeployerBlob(
    deployer: Deployer,
    digest: string,
    content: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void>
  record(request: PushImageRequest, signal: AbortSignal): Promise<PushImageResponse>
  /** @returns the removed versions, as "name:tag@digest" */
  remove(reference: string, force: boolean, signal: AbortSignal): Promise<readonly string[]>
}

export function pushedImageRoutes(backend: PushedImagesBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/swarm/images', scoped(ADMIN), async request => {
      const [scope, all] = [scopeOf(request), await backend.list(request.signal)]
      return json(all.filter(({ Stack }) => scope === undefined || Stack === undefined || isInScope(scope, Stack)))
    }),
    ruledRoute('POST', '/swarm/images', admin('machine push'), async request => {
      const { Name = '', Config = '' } = await request.json<Partial<PushImageRequest>>(PUSH_IMAGE_BODY)
      return json(await backend.record({ Name, Config }, request.signal), 201)
    }),
    ruledRoute('DELETE', '/swarm/images/{name...}', admin('machine rmi'), async ({ params, query, signal }) =>
      json({ Removed: await backend.remove(params.name ?? '', query.flag('force'), signal) }),
    ),
    // These two routes only prepare a push. It takes effect, and is audited, with POST /swarm/images.
    ruledRoute('POST', '/swarm/blobs/missing', ADMIN, async request => {
      const { Digests = [] } = await request.json<Partial<BlobList>>(BLOB_LIST_BODY)
      if (Digests.length > DIGESTS_PER_REQUEST_MAX)
        throw new ShoalError(
          'invalid-argument',
          'bad-parameter',
          `ask for at most ${DIGESTS_PER_REQUEST_MAX} digests at once`,
        )
      return json({ Digests: await backend.findMissing(Digests, request.signal) } satisfies BlobList)
    }),
    ruledRoute('PUT', '/swarm/blobs/{digest}', scoped(ADMIN), async request => {
      const { params, query, body, signal } = request
      const [digest, deployer] = [params.digest ?? '', authorizeIfDeployer(request, query.text('stack'))]
      const content = request.header('content-encoding') === 'gzip' ? gunzipStream(body) : body
      if (deployer === undefined) await backend.putBlob(digest, content)
      else await backend.putDeployerBlob(deployer, digest, content, signal)
      return empty(201)
    }),
  ]
}

async function* gunzipStream(body: Readable): AsyncIterable<Uint8Array> {
  const gunzip = createGunzip({ chunkSize: INFLATE_CHUNK_BYTES })
  // A failure destroys `gunzip`, and is thrown by its reader.
  pipeline(body, gunzip).catch(() => undefined)
  try {
    yield* gunzip
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'blob-mismatch', `cannot decompress the blob: ${messageOf(cause)}`, {
      cause,
    })
  }
}

export interface PushedImagesDeps {
  readonly swarm: Pick<SwarmNode, 'manager' | 'ownManager' | 'untilManagerAnswers'>
  readonly blobs: ImageBlobs
  readonly uploads: DeployerUploads
  readonly engineImages: ImageStore
  readonly logger: Logger
}

/** Creates the backend that stores pushed images on this manager, and reads and updates the image catalog. */
export function createPushedImagesBackend(deps: PushedImagesDeps): PushedImagesBackend {
  const { swarm, blobs } = deps
  const call = managerCaller(swarm, () => managersOutdatedError(['the leader']))
  const listForPush = async (signal: AbortSignal): Promise<ListImagesResponse> => {
    const cluster = await call(PUSHED_IMAGES_RPC.list, {}, signal)
    if (cluster.outdatedManagers.length > 0) throw managersOutdatedError(cluster.outdatedManagers)
    return cluster
  }
  return {
    list: async signal => {
      const { images, managers } = await call(PUSHED_IMAGES_RPC.list, {}, signal)
      return images.map(image => imageToJson(image, managers))
    },
    describe: async (reference, signal, scope) => {
      if (swarm.ownManager === undefined) return undefined
      try {
        const { image } = await call(PUSHED_IMAGES_RPC.resolve, { reference, isForDeployment: true }, signal)
        if (scope !== undefined && image?.owner !== undefined && !isInScope(scope, image.owner.stack))
          throw outOfScope(`the image ${reference} belongs to another stack`)
        return image === undefined ? undefined : toDistributionInspect(image)
      } catch (error) {
        if (hasCode(error, 'managers-outdated')) return undefined
        throw error
      }
    },
    findMissing: async (digests, signal) => {
      await listForPush(signal)
      const missing: string[] = []
      for (const digest of new Set(digests)) {
        signal.throwIfAborted()
        // Called only to validate the digest before it is leased.
        await blobs.folder.sizeOf(digest)
        blobs.lease(digest)
        if (!(await blobs.folder.verify(digest)) && !(await tryCopyBlobFromEngine(deps, digest))) missing.push(digest)
      }
      return missing
    },
    putBlob: async (digest, content) => {
      // Throws unless this host is a manager.
      swarm.manager()
      await blobs.folder.sizeOf(digest)
      blobs.lease(digest)
      await blobs.folder.write(digest, content)
    },
    putDeployerBlob: async (deployer, digest, content, signal) => {
      const { images } = await listForPush(signal)
      await deps.uploads.writer(deployer, images)(digest, content)
    },
    record: async ({ Name, Config }, signal) => {
      const { repository, tag = 'latest', digest } = parseReference(Name)
      if (digest !== undefined)
        throw new ShoalError(
          'invalid-argument',
          'bad-parameter',
          'cannot push a digest reference; give the image a tag',
        )
      const cluster = await listForPush(signal)
      const content = await blobs.commit([Config], async stored => {
        await call(PUSHED_IMAGES_RPC.record, { image: make('PushedImage', { ...stored, repository, tag }) }, signal)
      })
      return { Digest: content.digest, Warnings: nodeCompatibilityWarnings(content, cluster) }
    },
    remove: async (reference, force, signal) => {
      const { removed } = await call(PUSHED_IMAGES_RPC.remove, { reference, force }, signal)
      return removed.map(image => `${imageName(image)}@${image.digest}`)
    },
  }
}

/** Copies a layer or config from this host's engine if it is there, so that the client need not upload it. */
async function tryCopyBlobFromEngine(
  { blobs, engineImages, logger }: PushedImagesDeps,
  digest: string,
): Promise<boolean> {
  try {
    if (engineImages.find(digest) !== undefined)
      await blobs.folder.write(digest, [await engineImages.configBytes(digest)])
    else if ((await engineImages.layers.get(digest)) === undefined) return false
    else await blobs.folder.write(digest, engineImages.layers.tar(digest), { isVerified: true })
    return true
  } catch (err) {
    if (hasCode(err, 'no-space-for-image')) throw err
    logger.warn('cannot use a local layer for a pushed image; the client sends it', { digest, err })
    return false
  }
}

function managersOutdatedError(managers: readonly string[]): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'managers-outdated',
    `pushed images need ${versionNeeded('pushed-images')} on all managers; upgrade ${managers.join(', ')} first`,
  )
}

function nodeCompatibilityWarnings(
  { platform }: ImageContentSummary,
  { outdatedNodes, architectures }: ListImagesResponse,
): string[] {
  const wanted = platform?.architecture ?? ''
  const present = [...new Set(architectures.map(normalizeArchitecture))]
  const warnings: string[] = []
  if (wanted !== '' && present.length > 0 && !present.includes(wanted))
    warnings.push(
      `the image is for ${wanted}, but the nodes are ${present.join(', ')}; ` +
        `build it with --platform linux/${present[0]}`,
    )
  if (outdatedNodes.length > 0)
    warnings.push(`these nodes cannot fetch pushed images until Shoal is upgraded there: ${outdatedNodes.join(', ')}`)
  return warnings
}

function toDistributionInspect(image: PushedImage): DistributionInspect {
  const { digest, manifestBytes, platforms } = image
  return {
    Descriptor: { mediaType: platforms.length > 0 ? MEDIA.ociIndex : MEDIA.ociManifest, digest, size: manifestBytes },
    Platforms: platformsOf(image),
  }
}

function imageToJson(image: PushedImage, managers: readonly ImageHolder[]): PushedImageJson {
  return {
    Repository: familiarRepository(image.repository),
    Tag: image.tag,
    Digest: image.digest,
    Size: image.sizeBytes,
    Platform: platformsOf(image)
      .map(({ os, architecture }) => `${os}/${architecture}`)
      .join(','),
    ...(image.owner === undefined ? {} : { Stack: image.owner.stack }),
    PushedAt: new Date(image.pushedAtMs).toISOString(),
    Superseded: image.superseded,
    Managers: managers
      .map(({ nodeId, hostname, ready }) => ({
        Hostname: hostname,
        Ready: ready,
        Stored: image.holders.includes(nodeId),
      }))
      .sort((a, b) => a.Hostname.localeCompare(b.Hostname)),
  }
}
