import { stackImageName } from '../../api/swarm/stack-image-names.ts'
import type { StackModel } from '../../compose/model.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import { imageKey } from '../../features/cluster-images/cli/build-order.ts'

/**
 * Gives each service that has `build:` and no `image:` the image STACK_SERVICE. A service that names a built image in
 * another way gets the builder's spelling: `app:latest` for `app`, a name of `build.tags`, or Compose's STACK-SERVICE.
 */
export function withImageNames(stack: string, model: StackModel): StackModel {
  const built = new Map<string | undefined, string>()
  const named = mapServices(model, (service, name) => {
    if (service.build === undefined) return service
    const image = service.image || stackImageName(stack, name)
    const names = [image, ...(service.build.tags ?? []), ...(service.image ? [] : [`${stack}-${name}`.toLowerCase()])]
    for (const key of names.map(imageKey)) if (key !== undefined && !built.has(key)) built.set(key, image)
    return { ...service, image }
  })
  return mapServices(named, service => {
    const image = service.build === undefined ? built.get(imageKey(service.image ?? '')) : undefined
    return image === undefined ? service : { ...service, image }
  })
}
