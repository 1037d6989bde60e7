import type { Service } from '../objects.ts'
import { orReason } from '../label-values.ts'
import type { HttpRoute } from './http-route.ts'
import { targetPorts } from './ingress-settings.ts'
import { readHttpRoutes } from './read-http-routes.ts'

/** The routes of services, read once for each version of a service. */
export class ServiceRoutes {
  readonly #known = new WeakMap<Service, readonly HttpRoute[]>()

  /** Empty if the labels are invalid. */
  of(service: Service): readonly HttpRoute[] {
    let routes = this.#known.get(service)
    if (routes === undefined) {
      const ports = targetPorts(service.spec)
      const read = orReason(() => readHttpRoutes(service.spec?.annotations?.labels ?? {}, { ports }))
      routes = typeof read === 'string' ? [] : read.routes
      this.#known.set(service, routes)
    }
    return routes
  }
}
