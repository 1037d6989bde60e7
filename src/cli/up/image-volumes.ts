import type { ServiceSpec, Service } from '../../api/engine/swarm-json.ts'
import { COMPOSE_SERVICE_LABEL, nameInStack } from '../../api/swarm/stack.ts'
import { hasCode } from '../../base/errors.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { keptVolumeKey } from '../../compose/project/adapt-services.ts'
import type { CliContext } from '../cli-context.ts'
import { registryAuth } from '../registry/pull-image.ts'

/**
 * The paths of VOLUME in the images of a project, by service. An image that is deployed already is not asked again,
 * since that may take a request to its registry. The paths of one that cannot be read are found after its start.
 */
export async function readImageVolumes(
  context: CliContext,
  { stack, keepsImageVolumes }: Project,
  wanted: readonly ServiceSpec[],
  { running, withRegistryAuth }: { readonly running: readonly Service[]; readonly withRegistryAuth: boolean },
): Promise<ReadonlyMap<string, readonly string[]>> {
  const asked = new Map<string, Promise<readonly string[] | undefined>>()
  const ask = async (image: string): Promise<readonly string[] | undefined> => {
    const options = { query: { image }, ...(withRegistryAuth && (await registryAuth(context, image))) }
    try {
      return (await context.api().json<{ Volumes: string[] }>('GET', '/shoal/image-volumes', options)).Volumes
    } catch (error) {
      if (hasCode(error, 'api-error')) return undefined
      throw error
    }
  }
  const pathsOf = async (spec: ServiceSpec, key: string): Promise<readonly string[]> => {
    const before = running.find(({ Spec }) => Spec?.Name === spec.Name)?.Spec
    const [image = '', deployed] = [spec, before].map(each => each?.TaskTemplate?.ContainerSpec?.Image ?? '')
    const mounts = before?.TaskTemplate?.ContainerSpec?.Mounts ?? []
    const kept = mounts.flatMap(({ Source = '', Target = '' }) =>
      Source.includes(`_${keptVolumeKey(key, Target)}`) ? Target : [],
    )
    const isKnown = image === deployed && before?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined
    if (isKnown && targetsOf(before).every(path => kept.includes(path) || targetsOf(spec).includes(path))) return kept
    if (!asked.has(image)) asked.set(image, ask(image))
    return (await asked.get(image)) ?? kept
  }
  const keyed = wanted.map(spec => [nameInStack(stack, spec.Name ?? ''), spec] as const)
  const found = keyed
    .filter(([key]) => keepsImageVolumes.includes(key))
    .map(async ([key, spec]) => [key, await pathsOf(spec, key)] as const)
  return new Map((await Promise.all(found)).filter(([, paths]) => paths.length > 0))
}

function targetsOf(spec: ServiceSpec | undefined | null): readonly string[] {
  return (spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []).map(({ Target = '' }) => Target)
}
