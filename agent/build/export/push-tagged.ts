import { familiarKey } from '../../../src/api/engine/image-reference.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { PushedIndex } from '../../engine/registry/push-index.ts'
import { MEDIA } from '../../engine/registry/manifest.ts'
import { credentialsFor } from '../buildkit/session/credentials.ts'
import type { ExportParts } from './export-parts.ts'
import type { Descriptor } from './image-blobs.ts'

interface Pushed {
  readonly Digest?: string
  readonly Size?: number
  readonly MediaType?: string
}

/**
 * Pushes an image by its name, with the client's credentials.
 * @param index what the name gets in the registry instead of the image
 * @throws `push-failed`
 */
export async function pushTagged(
  name: string,
  { images, client }: Pick<ExportParts, 'images' | 'client'>,
  signal: AbortSignal,
  index?: PushedIndex,
): Promise<Descriptor | undefined> {
  const colon = name.lastIndexOf(':')
  const registryAuth = await credentialsFor(client, name.slice(0, name.indexOf('/')), signal)
  const request = {
    name: name.slice(0, colon),
    tag: name.slice(colon + 1),
    registryAuth,
    ...(index === undefined ? {} : { index }),
  }
  let pushed: Descriptor | undefined
  try {
    for await (const { error, aux } of images.push?.(request, signal) ?? []) {
      if (typeof error === 'string') throw new ShoalError('unavailable', 'push-failed', error)
      const { Digest: digest, Size: size = 0, MediaType: mediaType = MEDIA.dockerManifest } = (aux ?? {}) as Pushed
      if (digest !== undefined) pushed = { mediaType, digest, size }
    }
  } catch (error) {
    signal.throwIfAborted()
    const kind = error instanceof ShoalError ? error.kind : 'unavailable'
    const message = `failed to push ${familiarKey(name)}: ${messageOf(error)}`
    throw new ShoalError(kind, 'push-failed', message, { cause: error })
  }
  return pushed
}
