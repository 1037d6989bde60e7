import type { ImageStore } from '../../../../agent/engine/image/image-store.ts'
import { MEDIA } from '../../../../agent/engine/registry/manifest.ts'
import { make } from '../../../api/codec/codec.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { DistributionInspect } from '../../../api/engine/engine-json.ts'
import { familiarRepository, parseReference } from '../../../api/engine/image-reference.ts'
import type { PushedImageJson } from '../../../api/engine/pushed-image-json.ts'
import { normalizeArchitecture } from '../../../api/swarm/architecture.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import type { ImageHolder, ListImagesResponse } from '../../../api/generated/images.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { isInScope, outOfScope } from '../../../api/swarm/stack-scope.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { DeployerBlobs } from './deployer-blobs.ts'
import { nameOf } from '../node/holders.ts'
import { platformsOf, type ImageBlobs, type ImageContent } from '../node/image-blobs.ts'
import type { PushedImagesBackend } from './routes.ts'

export interface PushedImagesParts {
  readonly swarm: Pick<SwarmNode, 'manager' | 'ownManager' | 'untilManagerAnswers'>
  readonly blobs: ImageBlobs
  readonly sent: DeployerBlobs
  readonly engineImages: ImageStore
  readonly logger: Logger
}

/** Receives pushed images on a manager, and reads and changes the catalog through it. */
export function createPushedImagesBackend(parts: PushedImagesParts): PushedImagesBackend {
  const { swarm, blobs } = parts
  const call = managerCaller(swarm, () => outdated(['the leader']))
  const listForPush = async (signal: AbortSignal): Promise<ListImagesResponse> => {
    const cluster = await call(PUSHED_IMAGES_RPC.list, {}, signal)
    if (cluster.outdatedManagers.length > 0) throw outdated(cluster.outdatedManagers)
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
        const { image } = await call(PUSHED_IMAGES_RPC.resolve, { reference }, signal)
        if (scope !== undefined && image?.owner !== undefined && !isInScope(scope, image.owner.stack))
          throw outOfScope(`the image ${reference} belongs to another stack`)
        return image === undefined ? undefined : distributionOf(image)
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
        // Checks the digest's form before it is leased.
        await blobs.folder.sizeOf(digest)
        blobs.lease(digest)
        if (!(await blobs.folder.verify(digest)) && !(await copyFromEngine(parts, digest))) missing.push(digest)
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
      await parts.sent.writer(deployer, images)(digest, content)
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
      return { Digest: content.digest, Warnings: warningsOf(content, cluster) }
    },
    remove: async (reference, force, signal) => {
      const { removed } = await call(PUSHED_IMAGES_RPC.remove, { reference, force }, signal)
      return removed.map(image => `${nameOf(image)}@${image.digest}`)
    },
  }
}

/** Takes a layer or configuration that this host has built or pulled, so that the client need not send it. */
async function copyFromEngine({ blobs, engineImages, logger }: PushedImagesParts, digest: string): Promise<boolean> {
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

function outdated(managers: readonly string[]): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'managers-outdated',
    `pushed images need ${versionNeeded('pushed-images')} on all managers; upgrade ${managers.join(', ')} first`,
  )
}

function warningsOf({ platform }: ImageContent, { outdatedNodes, architectures }: ListImagesResponse): string[] {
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

function distributionOf(image: PushedImage): DistributionInspect {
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
