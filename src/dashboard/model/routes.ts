import { doRequestsFail } from '../../api/swarm/trouble/failing-requests.ts'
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
  readonly unanswered: number
  /** Its requests of the last two minutes fail. */
  readonly isFailingNow: boolean
}

const RECENT_MINUTES = 2

/** Summarizes the HTTP ingress routes: unavailable ones first, then those with the most failed requests. */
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
    const recent = (counts: readonly number[] = []): number => sum(counts.slice(-RECENT_MINUTES))
    return {
      route,
      certificate: route.TLS === 'auto' ? certificate : undefined,
      traffic,
      requests: sum(traffic?.Requests),
      clientErrors: sum(traffic?.ClientErrors),
      serverErrors: sum(traffic?.ServerErrors),
      unanswered: sum(traffic?.Unanswered),
      isFailingNow: doRequestsFail({
        total: recent(traffic?.Requests),
        errors: recent(traffic?.ServerErrors),
        unanswered: recent(traffic?.Unanswered),
      }),
    }
  }).sort(
    (a, b) =>
      Number(isAnswering(a.route)) - Number(isAnswering(b.route)) ||
      b.serverErrors + b.unanswered - (a.serverErrors + a.unanswered),
  )
}

export function isAnswering({ State }: IngressRoute): boolean {
  return State === 'ready' || State === 'maintenance' || State === 'standby'
}
