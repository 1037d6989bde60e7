import type { DistributionInspect } from '../../api/engine/engine-json.ts'
import { parseReference } from '../../api/engine/image-reference.ts'
import { hasCode } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'
import type { registryAuth } from './pull-image.ts'

/** An image's digest and platforms, as the cluster or its registry has them; undefined if neither answers. */
export async function describeImage(
  context: CliContext,
  image: string,
  auth: Awaited<ReturnType<typeof registryAuth>>,
): Promise<DistributionInspect | undefined> {
  try {
    // Throws for an image ID, which cannot be looked up in a registry.
    parseReference(image)
    return await context.api().json('GET', `/distribution/${image}/json`, auth)
  } catch (error) {
    if (hasCode(error, 'api-error') || hasCode(error, 'invalid-reference')) return undefined
    throw error
  }
}
