import type { HttpDashboard } from '../../generated/dispatcher.ts'
import { orReason, type Labels } from '../labels/label-values.ts'
import type { Cluster } from '../../generated/objects.ts'
import type { HttpRoute } from './http-route.ts'
import { badValue, isAddress, readHost } from './http-values.ts'

/** Cluster labels: the dashboard's host name, and the secret with its certificate if the authority is to give none. */
export const DASHBOARD_HOST = 'shoal.http.dashboard'
export const DASHBOARD_SECRET = 'shoal.http.dashboard-secret'
/** Stands where routes name their service. No service can have it, because of the dot. */
export const DASHBOARD_NAME = 'shoal.dashboard'
/** Where each daemon takes the dashboard's requests, in the network namespace of its proxy. */
export const DASHBOARD_ADDRESS = '127.0.0.1'
export const DASHBOARD_PORT = 7480
/** For each client address, on each node: one client must not take all connections of a manager. */
const REQUESTS_PER_SECOND = 50
const BURST = 500
const IN_FLIGHT_MAX = 128

/** Undefined without a host name. @throws ShoalError `invalid-spec` */
export function readDashboard(labels: Labels = {}): HttpDashboard | undefined {
  const label = { name: DASHBOARD_HOST, value: labels[DASHBOARD_HOST]?.trim() ?? '' }
  if (label.value === '') return undefined
  // As copied from a browser.
  const host = readHost(label, label.value.replace(/^https:\/\/([^/]*)\/?$/i, '$1'))
  if (host.startsWith('*') || isAddress(host)) throw badValue(label, 'one host name such as shoal.example.com')
  return { host, secret: labels[DASHBOARD_SECRET]?.trim() ?? '' }
}

/** The setting, also while the HTTP ingress is off. A manager of 0.1.0 stores such labels unchecked. */
export function dashboardOf(cluster: Pick<Cluster, 'spec'> | undefined): HttpDashboard | undefined {
  const dashboard = orReason(() => readDashboard(cluster?.spec?.annotations?.labels))
  return typeof dashboard === 'string' ? undefined : dashboard
}

/** The dashboard's route, if it has one. It has all paths of its host. */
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

/** Pages of a service under the same name could read the sessions of the dashboard. */
export function takenByDashboard(host: string): string {
  return `${host} is the host name of the dashboard, which shares it with no service; use another name`
}
