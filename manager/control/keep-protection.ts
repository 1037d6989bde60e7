import { make } from '../../src/api/codec/codec.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import { findExposure, type RoutingState } from '../../src/api/swarm/http/protection.ts'
import { UNCOMMITTED_TIME_MS, type ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'

interface ChangeOptions {
  readonly isRollback?: boolean
  /**
   * Set when the change adds a single service to this stack. The stack's recently removed services then count as part
   * of the state before the change.
   */
  readonly stack?: string | undefined
}

/**
 * Applies a user's change, then checks all routes together, because a route can pass from one service to another.
 * @throws ShoalError `invalid-spec` if the change would expose a private site
 */
export function keepingProtection<T>(
  tx: StoreTx,
  routeCache: ServiceRoutes,
  change: () => T,
  { isRollback = false, stack }: ChangeOptions = {},
): T {
  const stateWith = (others: readonly Service[]): RoutingState => ({
    cluster: tx.cluster(),
    services: [...tx.list('service'), ...others].filter(service => routeCache.of(service).length > 0),
  })
  const before = stateWith(stack === undefined ? [] : justRemoved(tx, stack))
  const result = change()
  if (!hasHttpIngress(tx.cluster())) return result
  const after = stateWith([])
  const isSame =
    before.cluster === after.cluster &&
    before.services.length === after.services.length &&
    before.services.every(({ spec }, at) => spec === after.services[at]?.spec)
  const reason = isSame ? undefined : findExposure(before, after, routeCache, isRollback)
  if (reason !== undefined) throw invalidSpec(reason)
  return result
}

/**
 * Services that were removed since the stack's last revision. `docker stack deploy --prune` renames a service in two
 * requests, and sends the removal first.
 */
function justRemoved(view: StoreView, stack: string): readonly Service[] {
  return (view.get('stack', stack)?.revisions.at(-1)?.services ?? []).flatMap(spec => {
    const name = spec.annotations?.name ?? ''
    if (view.findByName('service', name) !== undefined) return []
    return { ...make('Service', { id: name, meta: { createdAtMs: UNCOMMITTED_TIME_MS } }), spec }
  })
}
