import type { HttpDashboard } from '../../generated/dispatcher.ts'
import { orReason, type Labels } from '../labels/label-values.ts'
import type { Cluster } from '../../generated/objects.ts'
import type { HttpRoute } from './http-route.ts'
import { badValue, isAddress, readHost } from './http-values.ts'

/** Cluster labels: the dashboard's host name, and optionally a secret with a certificate to use instead of ACME. */
export const DASHBOARD_HOST = 'shoal.http.dashboard'
export const DASHBOARD_SECRET = 'shoal.http.dashboard-secret'
/** The service name of the dashboard's route. The dot keeps it from colliding with a real service. */
export const DASHBOARD_NAME = 'shoal.dashboard'
/** Where each daemon takes the dashboard's requests, in the network namespace of its proxy. */
export const DASHBOARD_ADDRESS = '127.0.0.1'
export const DASHBOARD_PORT = 7480
/** Limits per client address and node, so that one client cannot use up a manager's connections. */
const REQUESTS_PER_SECOND = 50
const BURST = 500
const IN_FLIGHT_MAX = 128

/** Undefined without a host name. @throws ShoalError `invalid-spec` */
export function readDashboard(labels: Labels = {}): HttpDashboard | undefined {
  const label = { name: DASHBOARD_HOST, value: labels[DASHBOARD_HOST]?.trim() ?? '' }
  if (label.value === '') return undefined
  // Also accept a URL copied from a browser.
  const host = readHost(label, label.value.replace(/^https:\/\/([^/]*)\/?$/i, '$1'))
  if (host.startsWith('*') || isAddress(host)) throw badValue(label, 'one host name such as shoal.example.com')
  return { host, secret: labels[DASHBOARD_SECRET]?.trim() ?? '' }
}

/**
 * The configured dashboard, even while the HTTP ingress is off. Ignores invalid labels, which 0.1.0 stores unchecked.
 */
export function dashboardOf(cluster: Pick<Cluster, 'spec'> | undefined): HttpDashboard | undefined {
  const dashboard = orReason(() => readDashboard(cluster?.spec?.annotations?.labels))
  return typeof dashboard === 'string' ? undefined : dashboard
}

/** The dashboard's route, if one is configured. It covers all paths of its host. */
export function dashboardRoutes(dashboard: HttpDashboard | undefined): readonly HttpRoute[] {
  if (dashboard === undefined) return []
  const { host, secret } = dashboard
  const steps = [
    { kind: 'rate', requests: REQUESTS_PER_SECOND, periodMs: 1_000, burst: BURST },
    { kind: 'inFlight', max: IN_FLIGHT_MAX },
  ] as const
  const tls = secret === '' ? 'auto' : { secret }
  return [
    {
      host,
      path: '/',
      port: DASHBOARD_PORT,
      protocol: 'http',
      tls,
      redirect: true,
      isHttpsOnly: true,
      middlewares: { steps },
    },
  ]
}

/** The error for a service that uses the dashboard's host name: its pages could read the dashboard's sessions. */
export function takenByDashboard(host: string): string {
  return `${host} is the host name of the dashboard, which shares it with no service; use another name`
}
