import { familiarKey, parseReference, referenceKey } from '../../api/engine/image-reference.ts'
import type { PushedImageJson } from '../../api/engine/pushed-image-json.ts'
import { hasCode } from '../../base/errors.ts'
import { pinImage } from '../../compose/convert/pin-images.ts'
import type { CliContext } from '../cli-context.ts'
import type { JsonObject } from './json-path.ts'

/** Pins an image that was pushed to the swarm, so that an update to the same tag rolls out its newest version. */
export async function pinPushedImage(context: CliContext, spec: JsonObject): Promise<JsonObject> {
  const pinned = await pinImage(spec, undefined, 'always', async image => {
    const found = await findPushed(context, image)
    if (found === undefined) return undefined
    const [os = '', architecture = ''] = found.Platform.split('/')
    return { Descriptor: { digest: found.Digest }, Platforms: [{ os, architecture }] }
  })
  return pinned.spec as JsonObject
}

async function findPushed(context: CliContext, image: string): Promise<PushedImageJson | undefined> {
  try {
    const name = familiarKey(referenceKey(parseReference(image)))
    const all = await context.api().get<readonly PushedImageJson[]>('/swarm/images')
    return all.find(({ Repository, Tag, Superseded }) => `${Repository}:${Tag}` === name && !Superseded)
  } catch (error) {
    // dockerd and older managers have no pushed images, and an image id is no name.
    if (hasCode(error, 'api-error') || hasCode(error, 'invalid-reference')) return undefined
    throw error
  }
}
