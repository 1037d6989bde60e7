import type { NetworkEndpoint, NetworkTable } from '../../src/api/generated/dispatcher.ts'

/**
 * The table for DNS and the kernel's load balancers, where the tasks that stand in for a ready one count as ready. The
 * HTTP ingress gets the managers' table instead, so it holds requests or answers them with 503.
 */
export function withStandIns(table: NetworkTable): NetworkTable {
  const byService = new Map<string, NetworkEndpoint[]>()
  for (const endpoint of table.endpoints)
    if (endpoint.standsIn === true)
      byService.set(endpoint.serviceId, [...(byService.get(endpoint.serviceId) ?? []), endpoint])
  if (byService.size === 0) return table
  return {
    ...table,
    endpoints: table.endpoints.map(each =>
      each.standsIn === true ? { ...each, ready: true, namedEarly: false } : each,
    ),
    services: table.services.map(service => {
      const standIns = byService.get(service.serviceId)
      if (standIns === undefined) return service
      const backends = standIns.flatMap(({ address }) => address || [])
      return { ...service, backends, backends6: standIns.flatMap(({ address6 }) => address6 ?? []) }
    }),
  }
}
