import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { pinImage } from '../../compose/convert/pin-images.ts'
import type { CliContext } from '../cli-context.ts'
import { describeImage } from '../registry/describe-image.ts'
import type { JsonObject } from './json-path.ts'

/**
 * Pins the image to its digest and its platforms, as the docker CLI does: an update to the same tag then rolls out its
 * newest version, and tasks go only to nodes that can run it. An image that cannot be resolved is left unchanged.
 */
export async function pinServiceImage(
  context: CliContext,
  spec: JsonObject,
  auth: Parameters<typeof describeImage>[2],
): Promise<JsonObject> {
  const { TaskTemplate: task } = spec as ServiceSpec
  // Drop the platforms, which belong to the previous image.
  const { Platforms: _, ...Placement } = task?.Placement ?? {}
  const withoutPlatforms = { ...spec, TaskTemplate: { ...task, Placement } }
  const pinned = await pinImage(withoutPlatforms, undefined, 'always', async image =>
    describeImage(context, image, auth),
  )
  // `unknown` holds the image's name if no digest was found for it.
  return pinned.unknown === undefined ? (pinned.spec as JsonObject) : spec
}
