import type { StoredImageJson } from '../../../api/engine/pushed-image-json.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import type { ListImagesResponse } from '../../../api/generated/images.ts'
import { platformsOf, type ImageContent } from '../node/image-blobs.ts'

/** The platform of a folder, which fits every node. */
export const NO_ARCHITECTURE = 'unknown'

/** With warnings of the nodes that cannot run the image. */
export function answerOf(content: ImageContent, { nodes, outdatedNodes }: ListImagesResponse): StoredImageJson {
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
