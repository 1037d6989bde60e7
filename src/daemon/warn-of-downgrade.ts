import { WARNING_HEADER } from '../api/engine/warning-header.ts'
import { downgradeWarning } from '../api/swarm/capability.ts'
import type { RuledRoute } from '../http/access/route-rules.ts'
import type { ControlBackend } from '../http/routes/control-backend.ts'
import type { DaemonFeature } from './feature.ts'

/**
 * Wraps a feature that stores its own objects (resources) in Raft. The first resource of a cluster raises the minimum
 * version of its managers, so the response to that request warns that downgrades are now limited.
 */
export function withDowngradeWarning(feature: DaemonFeature): DaemonFeature {
  return deps => {
    const api = feature(deps)
    return { ...api, routes: api.routes.map(route => (mayStore(route) ? withWarning(route, deps.control) : route)) }
  }
}

function mayStore({ method, rule }: RuledRoute): boolean {
  return (method === 'POST' || method === 'PUT') && rule.role === 'admin' && rule.action !== undefined
}

function withWarning(route: RuledRoute, control: Pick<ControlBackend, 'list'>): RuledRoute {
  // Ignore errors here: the route itself reports a missing manager.
  const readManagerCapability = async (signal: AbortSignal): Promise<number | undefined> =>
    control.list('cluster', {}, signal).then(
      ([cluster]) => cluster?.managerCapability ?? 0,
      () => undefined,
    )
  return {
    ...route,
    handler: async request => {
      const before = await readManagerCapability(request.signal)
      const reply = await route.handler(request)
      if (before === undefined || (reply.kind !== 'json' && reply.kind !== 'empty')) return reply
      const after = (await readManagerCapability(request.signal)) ?? before
      if (after <= before) return reply
      return { ...reply, headers: { ...reply.headers, [WARNING_HEADER]: downgradeWarning(after) } }
    },
  }
}
