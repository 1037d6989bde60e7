import type { Cluster, RouteTimes, Service } from '../../generated/objects.ts'
import { orReason } from '../labels/label-values.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { dashboardOf, dashboardRoutes } from './dashboard-route.ts'
import type { HttpRoute, HttpRoutes } from './http-route.ts'
import { targetPorts } from './ingress-settings.ts'
import { readHttpRoutes } from './read-http-routes.ts'
import { takesFromLabel } from './route-conflicts.ts'
import { changedTimes } from './route-times.ts'
import type { Claimant } from './settle-routes.ts'
import { isExposedByDefault, isHidden } from './traefik/exposure.ts'

/** Later than all that is stored. */
export const NOT_YET_MS = Number.MAX_SAFE_INTEGER

/** The routes of services, read once for each spec. */
export class ServiceRoutes {
  readonly #known = new WeakMap<ServiceSpec, HttpRoutes | string>()
  /** In a cluster that needs `traefik.enable`. */
  readonly #hidden = new WeakMap<ServiceSpec, boolean>()

  /** A text says why the labels are invalid. */
  read(spec: ServiceSpec): HttpRoutes | string {
    let read = this.#known.get(spec)
    if (read === undefined) {
      read = orReason(() => readHttpRoutes(spec.annotations?.labels ?? {}, { ports: targetPorts(spec) }))
      this.#known.set(spec, read)
    }
    return read
  }

  /** Empty if the labels are invalid. */
  of({ spec }: Pick<Service, 'spec'>): readonly HttpRoute[] {
    const read = spec === undefined ? '' : this.read(spec)
    return typeof read === 'string' ? [] : read.routes
  }

  /** Empty too if the cluster keeps the service's routers private. */
  served({ spec }: Pick<Service, 'spec'>, cluster: Cluster | undefined): readonly HttpRoute[] {
    const routes = this.of({ spec })
    if (spec === undefined || routes.length === 0 || isExposedByDefault(cluster)) return routes
    if (!this.#hidden.has(spec)) this.#hidden.set(spec, isHidden(spec.annotations?.labels ?? {}, cluster))
    return this.#hidden.get(spec) === true ? [] : routes
  }

  /** Those of all these services, and that of the dashboard. */
  allServed(services: readonly Service[], cluster: Cluster | undefined): readonly HttpRoute[] {
    return [...dashboardRoutes(dashboardOf(cluster)), ...services.flatMap(service => this.served(service, cluster))]
  }

  /** The service as settleRoutes() needs it. */
  claimant(service: Service, cluster: Cluster | undefined, isReady = true): Claimant {
    const { name = '', labels = {} } = service.spec?.annotations ?? {}
    const routes = this.served(service, cluster)
    const times = this.#timesOf(service, cluster)
    return { id: service.id, name, routes, times, takesFrom: takesFromLabel(labels), isReady }
  }

  /** Notes in a service with a new spec that it has the routes that are new to it since `nowMs`. */
  withTimes(next: Service, before: Service, cluster: Cluster | undefined, nowMs: number): Service {
    const { routeTimes: _, ...rest } = next
    const routes = this.served(next, cluster)
    if (routes.length === 0) return rest
    const times = this.#timesOf(before, cluster)
    return { ...rest, routeTimes: changedTimes(times, this.served(before, cluster), routes, nowMs) }
  }

  /** Version 0.1.0 noted no times: its last update is the only one that can be told. */
  #timesOf(service: Service, cluster: Cluster | undefined): RouteTimes {
    const { routeTimes, meta, previousSpec, updateStatus } = service
    if (routeTimes !== undefined) return routeTimes
    const created = { sinceMs: meta?.createdAtMs ?? NOT_YET_MS, laterMs: {} }
    const routes = this.served(service, cluster)
    // An automatic rollback leaves no previous spec.
    const isChanged = previousSpec !== undefined || updateStatus?.state.startsWith('rollback') === true
    if (!isChanged || routes.length === 0) return created
    const changedMs = updateStatus?.startedAtMs || (meta?.updatedAtMs ?? 0)
    return changedTimes(created, this.served({ spec: previousSpec }, cluster), routes, changedMs)
  }
}
