import type { DistributionInspect } from '../../api/engine/engine-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { IMAGE_LABEL } from './convert-service.ts'

export type ResolveImage = 'always' | 'changed' | 'never'

/** Queries the registry through the daemon; undefined without a result. */
export type AskRegistry = (image: string) => Promise<DistributionInspect | undefined>

/**
 * Pins a service's image to the current digest of its tag, so that all nodes run the same, as the docker CLI does. With
 * `changed` and `never`, an image that the file did not change is kept.
 * @param current the existing service; undefined for a new one
 * @returns the spec, and the image name if the registry had no result
 */
export async function pinImage(
  spec: ServiceSpec,
  current: Service | undefined,
  resolve: ResolveImage,
  ask: AskRegistry,
): Promise<{ readonly spec: ServiceSpec; readonly unknown?: string }> {
  const image = spec.TaskTemplate?.ContainerSpec?.Image ?? ''
  const isSame = current?.Spec?.Labels?.[IMAGE_LABEL] === spec.Labels?.[IMAGE_LABEL]
  const running = current?.Spec?.TaskTemplate?.ContainerSpec?.Image
  const kept = { spec: withImage(spec, running ?? image, current?.Spec?.TaskTemplate?.Placement?.Platforms) }
  if (resolve !== 'always' && isSame && running !== undefined) return kept
  if (resolve === 'never') return { spec }
  const found = await ask(image)
  const digest = found?.Descriptor?.digest ?? ''
  // If the registry has no result, keep the running digest. Without it the service would restart, perhaps with an older
  // image that a node has under the tag.
  const runsRequestedImage =
    [`${image}@`, `${image}:latest@`].some(name => running?.startsWith(name)) || running === image
  if (digest === '') return { ...(runsRequestedImage ? kept : { spec }), unknown: image }
  // Leave the architecture empty for 32-bit ARM, whose names vary too much to compare.
  const platforms = (found?.Platforms ?? []).map(({ architecture = '', os = '' }) => ({
    Architecture: architecture.toLowerCase() === 'arm' ? '' : architecture,
    OS: os,
  }))
  return { spec: withImage(spec, image.includes('@') ? image : `${image}@${digest}`, platforms) }
}

/** Returns the spec with another image. Platforms set in the file take precedence over `platforms`. */
export function withImage(
  spec: ServiceSpec,
  image: string,
  platforms: NonNullable<NonNullable<ServiceSpec['TaskTemplate']>['Placement']>['Platforms'],
): ServiceSpec {
  const { TaskTemplate: template } = spec
  const filePlatforms = template?.Placement?.Platforms ?? []
  return {
    ...spec,
    TaskTemplate: {
      ...template,
      ContainerSpec: { ...template?.ContainerSpec, Image: image },
      Placement: {
        ...template?.Placement,
        ...(filePlatforms.length > 0 || (platforms ?? []).length === 0 ? {} : { Platforms: platforms }),
      },
    },
  }
}
