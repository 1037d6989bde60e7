import { stackImageName } from '../../api/swarm/stack-image-names.ts'
import type { StackModel } from '../../compose/model.ts'

/** Gives each service that has `build:` and no `image:` the image STACK_SERVICE. */
export function withImageNames(stack: string, model: StackModel): StackModel {
  const services = Object.entries(model.services).map(([name, service]) => {
    const isUnnamed = service.build !== undefined && !service.image
    return [name, isUnnamed ? { ...service, image: stackImageName(stack, name) } : service] as const
  })
  return { ...model, services: Object.fromEntries(services) }
}
