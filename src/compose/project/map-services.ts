import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'

export function mapServices(
  model: StackModel,
  change: (service: ServiceModel, name: string) => ServiceModel,
): StackModel {
  const services = Object.entries(model.services).map(([name, service]) => [name, change(service, name)] as const)
  return { ...model, services: Object.fromEntries(services) }
}
