import type { Faults } from '../load/faults.ts'
import type { KeyPath, StackModel } from '../model.ts'
import { mapServices } from './map-services.ts'
import { reporterAt } from './reporter.ts'
import { mapNamespaceModes } from './shared-namespaces.ts'

/**
 * Turns each `container:NAME` into the service that has this `container_name`. Containers in a cluster are named after
 * their tasks, and any other container may be on another node.
 */
export function withContainersAsServices(model: StackModel, faults: Faults): StackModel {
  return mapServices(model, (service, name) => {
    const awaited: string[] = []
    const serviceOf = (container: string, key: KeyPath): string => {
      const found = Object.keys(model.services).find(each => model.services[each]?.container_name === container)
      if (found !== undefined) awaited.push(found)
      else
        reporterAt(model, faults, ['services', name]).fault(
          key,
          `no service has the container_name ${container}, and other containers can be on other nodes: ` +
            'add it to this project as a service',
        )
      return found ?? container
    }
    const from = service.volumes_from?.map((entry, at) =>
      entry.replace(/^container:([^:]*)/, (_, container: string) => serviceOf(container, ['volumes_from', at])),
    )
    const joined = mapNamespaceModes(service, (mode, key) =>
      mode.replace(/^container:(.*)/, (_, container: string) => `service:${serviceOf(container, [key])}`),
    )
    if (awaited.length === 0) return service
    const started = awaited.map(other => [other, { condition: 'service_started' }] as const)
    return {
      ...joined,
      ...(from && { volumes_from: from }),
      depends_on: { ...Object.fromEntries(started), ...service.depends_on },
    }
  })
}
