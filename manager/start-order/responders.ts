/** Finds the services whose HTTP ingress responses decide whether an update is healthy. */
import type { Service } from '../../src/api/generated/objects.ts'
import { checksResponses, hasUnfinishedUpdate, isMovingForward } from '../../src/api/swarm/update-state.ts'
import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import type { StoreView } from '../store/object-store.ts'
import { nameOf } from '../store/stack-objects.ts'
import { Dependents } from './dependencies.ts'

type View = Pick<StoreView, 'list' | 'cluster'>

/**
 * The service itself if it has routes. Otherwise the services with routes that depend on it, as nginx does on php-fpm,
 * except those that are being updated too.
 */
export function respondersOf(
  view: View,
  service: Service,
  routes: ServiceRoutes,
  dependents = new Dependents(),
): readonly Service[] {
  const cluster = view.cluster()
  if (!isMovingForward(service) || !hasHttpIngress(cluster)) return []
  const isRouted = routes.served(service, cluster).length > 0
  const isFront = (other: Service): boolean =>
    stackOf(other.spec?.annotations) === stackOf(service.spec?.annotations) &&
    !hasUnfinishedUpdate(other) &&
    updateLabelsOf(other.spec?.annotations).checksResponses
  const candidates = isRouted ? [service] : dependents.of(view, nameOf(service)).filter(isFront)
  return candidates.filter(each => checksResponses(service, routes.served(each, cluster)))
}

/** The ids of the services whose responses the ingress nodes count now. */
export function countedServices(view: View, routes: ServiceRoutes): ReadonlySet<string> {
  const dependents = new Dependents()
  return new Set(
    view.list('service').flatMap(service => respondersOf(view, service, routes, dependents).map(({ id }) => id)),
  )
}
