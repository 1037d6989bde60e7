import {
  trafficKey,
  type IngressStatus,
  type CertificateStatusJson,
  type IngressRoute,
  type IngressTraffic,
  type RouteTraffic,
} from '../../features/ingress/model.ts'

export interface RouteSummary {
  readonly route: IngressRoute
  /** The automatically issued certificate for the host, or else the wildcard certificate that covers it. */
  readonly certificate: CertificateStatusJson | undefined
  readonly traffic: RouteTraffic | undefined
  readonly requests: number
  readonly clientErrors: number
  readonly serverErrors: number
}

/** Summarizes the HTTP ingress routes: unavailable ones first, then those with the most server errors. */
export function routeSummaries(
  { Routes, Certificates }: IngressStatus,
  all: IngressTraffic | undefined,
): readonly RouteSummary[] {
  const issued = new Map(Certificates.filter(({ NotAfter }) => NotAfter !== undefined).map(each => [each.Host, each]))
  const byKey = new Map(all?.Routes.map(each => [trafficKey(each), each]))
  const sum = (counts: readonly number[] = []): number => counts.reduce((total, count) => total + count, 0)
  return Routes.map((route): RouteSummary => {
    const traffic = byKey.get(trafficKey(route))
    const certificate = issued.get(route.Host) ?? issued.get(route.Host.replace(/^[^.]+/, '*'))
    return {
      route,
      certificate: route.TLS === 'auto' ? certificate : undefined,
      traffic,
      requests: sum(traffic?.Requests),
      clientErrors: sum(traffic?.ClientErrors),
      serverErrors: sum(traffic?.ServerErrors),
    }
  }).sort((a, b) => Number(isAnswering(a.route)) - Number(isAnswering(b.route)) || b.serverErrors - a.serverErrors)
}

export function isAnswering({ State }: IngressRoute): boolean {
  return State === 'ready' || State === 'maintenance' || State === 'standby'
}
