import { parseReference, withTag } from '../../api/engine/image-reference.ts'
import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { IMAGE_POLICY_LABEL, autoUpdateRangeIn } from '../../api/swarm/labels/image-policy.ts'
import { orReason } from '../../api/swarm/labels/label-values.ts'
import { IMAGE_LABEL } from '../../compose/convert/convert-service.ts'
import type { ConvertedStack } from '../../compose/convert/convert-stack.ts'
import { pinImage, withImage, type ResolveImage } from '../../compose/convert/pin-images.ts'
import type { StoredImage } from '../../features/pushed-images/cli/stored-image.ts'
import type { CliContext } from '../cli-context.ts'
import { describeImage } from '../registry/describe-image.ts'
import { registryAuth } from '../registry/pull-image.ts'
import { stackServices } from './stack-services.ts'

export interface PinOptions {
  /** When to resolve tags to digests. Falls back to the stack file's setting, then `byDefault`, then "always". */
  readonly resolveImage: ResolveImage | undefined
  readonly byDefault?: ResolveImage
  /** The services whose tags are resolved in any case. */
  readonly pulled?: Pick<ReadonlySet<string>, 'has'> | undefined
  /** The stack's services, if the caller has them. */
  readonly running?: readonly Service[]
  readonly withRegistryAuth: boolean
  /** Images that were just built, by their names. */
  readonly built?: ReadonlyMap<string, StoredImage> | undefined
}

/** Pins the images of a request to the current digests of their tags, as far as registries answer. */
export async function pinRequest(
  context: CliContext,
  stack: string,
  { request, resolveImage }: Pick<ConvertedStack, 'request' | 'resolveImage'>,
  options: PinOptions,
): Promise<StackRequest> {
  const running = options.running ?? (await stackServices(context, stack))
  const existing = new Map(running.map(service => [service.Spec?.Name, service]))
  const [unresolvedImages, imagesWithOldDigest] = [new Set<string>(), new Set<string>()]
  const pin = async (wanted: ServiceSpec): Promise<ServiceSpec> => {
    const { Name = '', Labels } = wanted
    const built = options.built?.get(Labels?.[IMAGE_LABEL] ?? '')
    // Pin a built image by digest: its tag alone would not update the service, or would pull a registry's image.
    if (built !== undefined) return withImage(wanted, built.reference, built.platforms)
    const auth = options.withRegistryAuth ? await registryAuth(context, Labels?.[IMAGE_LABEL] ?? '') : {}
    // Resolving an auto-updated image on every deployment would bypass the minimum age, the maintenance window and the
    // skipped images of its update policy.
    const byDefault = options.byDefault ?? (hasAutoUpdate(Labels) ? 'changed' : 'always')
    const resolve = options.pulled?.has(Name) ? 'always' : (options.resolveImage ?? resolveImage[Name] ?? byDefault)
    // Replace a running image that the file does not allow, even if the file's image is unchanged. An explicit
    // --resolve-image skips this check, to match the docker CLI, which compares only with the file's previous image.
    const hasDrifted = options.resolveImage === undefined && (await hasImageDrifted(wanted, existing.get(Name)))
    const pinned = await pinImage(wanted, hasDrifted ? undefined : existing.get(Name), resolve, async image =>
      describeImage(context, image, auth),
    )
    // `unknown` holds the image's name if the lookup found no digest for it.
    if (pinned.unknown !== undefined)
      (imageIn(pinned.spec).digest === undefined ? unresolvedImages : imagesWithOldDigest).add(pinned.unknown)
    return pinned.spec
  }
  const services = await Promise.all((request.Services ?? []).map(spec => pin(withRenamedMounts(spec, options.built))))
  if (unresolvedImages.size > 0)
    context.stderr.write(
      `Could not resolve ${[...unresolvedImages].join(', ')} to a digest at its registry: ` +
        `each node pulls the tag itself, so ` +
        'nodes may run different versions\n',
    )
  if (imagesWithOldDigest.size > 0)
    context.stderr.write(
      `Could not check ${[...imagesWithOldDigest].join(', ')} at its registry: the known digest is kept\n`,
    )
  return { ...request, Services: services }
}

/**
 * Points image mounts at the stored images. An image built with the deployer role may be stored under another name than
 * the stack file uses.
 */
function withRenamedMounts(spec: ServiceSpec, built: PinOptions['built']): ServiceSpec {
  const container = spec.TaskTemplate?.ContainerSpec
  if (built === undefined || !container?.Mounts) return spec
  const stored = new Map([...built].map(([name, { reference }]) => [withTag(name), reference]))
  const Mounts = container.Mounts.map(mount => {
    const name = withTag(mount.Source ?? '')
    const Source = mount.Type === 'image' ? stored.get(name) : undefined
    return Source === undefined || Source.startsWith(`${name}@`) ? mount : { ...mount, Source }
  })
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...container, Mounts } } }
}

function hasAutoUpdate(labels: ServiceSpec['Labels']): boolean {
  return /^(?!notify|off|false)./i.test(labels?.[IMAGE_POLICY_LABEL]?.trim() ?? '')
}

export function imageIn(spec: Service['Spec']): ReturnType<typeof parseImage> {
  return parseImage(spec?.TaskTemplate?.ContainerSpec?.Image ?? '')
}

export function parseImage(text: string): { repository: string; tag: string; digest?: string | undefined } {
  const image = orReason(() => parseReference(text))
  return typeof image === 'string' ? { repository: text, tag: '' } : { ...image, tag: image.tag ?? 'latest' }
}

/**
 * Whether a service runs an image that its Compose file does not allow, because the image was set by hand or by
 * automatic updates that are now off.
 */
export async function hasImageDrifted(wanted: ServiceSpec, service: Service | undefined): Promise<boolean> {
  if (service === undefined) return false
  const [asked, running] = [imageIn(wanted), imageIn(service.Spec)]
  if (asked.repository !== running.repository) return true
  if (asked.tag === running.tag)
    return asked.digest !== undefined && asked.digest !== running.digest && !hasAutoUpdate(wanted.Labels)
  // The range of versions that the service's automatic image updates may choose from.
  const range = autoUpdateRangeIn(wanted.Labels ?? {})
  return range === undefined || !(await import('../../api/swarm/labels/version-range.ts')).isInRange(running.tag, range)
}
