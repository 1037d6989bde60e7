import type { Cluster, RouteTimes, Service } from '../../generated/objects.ts'
import { orReason } from '../labels/label-values.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { dashboardOf, dashboardRoutes } from './dashboard-route.ts'
import type { HttpRoute, HttpRoutes } from './http-route.ts'
import { targetPorts } from './ingress-settings.ts'
import { readHttpRoutes } from './read-http-routes.ts'
import { updatedClaimTimes, takesFromLabel } from './route-conflicts.ts'
import type { Claimant } from './settle-routes.ts'
import { isExposedByDefault, isHidden } from './traefik/exposure.ts'

/** A time later than any stored one, for a change that is not stored yet. */
export const UNCOMMITTED_TIME_MS = Number.MAX_SAFE_INTEGER

/** Parses the HTTP routes in services' labels, and caches the result for each spec. */
export class ServiceRoutes {
  readonly #known = new WeakMap<ServiceSpec, HttpRoutes | string>()
  /** Caches whether a spec's routers are hidden in a cluster that requires `traefik.enable`. */
  readonly #hidden = new WeakMap<ServiceSpec, boolean>()

  /** The spec's routes, or an error message if its labels are invalid. */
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

  /**
   * Like of(), but also empty if the routes come from Traefik routers without `traefik.enable`, and the cluster
   * requires that label.
   */
  served({ spec }: Pick<Service, 'spec'>, cluster: Cluster | undefined): readonly HttpRoute[] {
    const routes = this.of({ spec })
    if (spec === undefined || routes.length === 0 || isExposedByDefault(cluster)) return routes
    if (!this.#hidden.has(spec)) this.#hidden.set(spec, isHidden(spec.annotations?.labels ?? {}, cluster))
    return this.#hidden.get(spec) === true ? [] : routes
  }

  /** The served routes of all these services, plus the dashboard's. */
  allServed(services: readonly Service[], cluster: Cluster | undefined): readonly HttpRoute[] {
    return [...dashboardRoutes(dashboardOf(cluster)), ...services.flatMap(service => this.served(service, cluster))]
  }

  /** The service's served routes and since when it has had them: the input for resolving conflicts between services. */
  claimant(service: Service, cluster: Cluster | undefined, isReady = true): Claimant {
    const { name = '', labels = {} } = service.spec?.annotations ?? {}
    const routes = this.served(service, cluster)
    const times = this.#timesOf(service, cluster)
    return { id: service.id, name, routes, times, takesFrom: takesFromLabel(labels), isReady }
  }

  /**
   * Returns `next` with updated `routeTimes`, in which newly added routes are dated `nowMs`. In a conflict, the older
   * route wins.
   */
  withTimes(next: Service, before: Service, cluster: Cluster | undefined, nowMs: number): Service {
    const { routeTimes: _, ...rest } = next
    const routes = this.served(next, cluster)
    if (routes.length === 0) return rest
    const times = this.#timesOf(before, cluster)
    return { ...rest, routeTimes: updatedClaimTimes(times, this.served(before, cluster), routes, nowMs) }
  }

  /** Version 0.1.0 stored no route times, so they are estimated from the service's creation and last update. */
  #timesOf(service: Service, cluster: Cluster | undefined): RouteTimes {
    const { routeTimes, meta, previousSpec, updateStatus } = service
    if (routeTimes !== undefined) return routeTimes
    const created = { sinceMs: meta?.createdAtMs ?? UNCOMMITTED_TIME_MS, laterMs: {} }
    const routes = this.served(service, cluster)
    // An automatic rollback leaves no previous spec.
    const isChanged = previousSpec !== undefined || updateStatus?.state.startsWith('rollback') === true
    if (!isChanged || routes.length === 0) return created
    const changedMs = updateStatus?.startedAtMs || (meta?.updatedAtMs ?? 0)
    return updatedClaimTimes(created, this.served({ spec: previousSpec }, cluster), routes, changedMs)
  }
}
