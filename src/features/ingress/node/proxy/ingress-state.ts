import { createPrivateKey, X509Certificate } from 'node:crypto'
import { make } from '../../../../api/codec/codec.ts'
import type { HttpIngress, NetworkService, NetworkTable } from '../../../../api/generated/dispatcher.ts'
import type { RouteTimes, Secret } from '../../../../api/generated/objects.ts'
import {
  DASHBOARD_ADDRESS,
  DASHBOARD_NAME,
  dashboardRoutes,
  takenByDashboard,
} from '../../../../api/swarm/http/dashboard-route.ts'
import { savedText } from '../../../../api/swarm/http/htpasswd.ts'
import type { HttpRoute, HttpRoutes } from '../../../../api/swarm/http/http-route.ts'
import { readHttpRoutes } from '../../../../api/swarm/http/read-http-routes.ts'
import { settleRoutes, type Claimant, type Settlement } from '../../../../api/swarm/http/settle-routes.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'

/** A leader of 0.1.0 sends none: the ids of the services decide then. */
const NO_TIMES: RouteTimes = { sinceMs: 0, laterMs: {} }

const RSA_BITS_MIN = 2048
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g

/** What the proxy of this host has to serve. */
export interface IngressState extends HttpIngress {
  /** The oldest first. */
  readonly backends: readonly IngressBackend[]
  /** Certificates with their chains and keys in PEM, by host name. */
  readonly certificates: ReadonlyMap<string, string>
  /** Validation certificates of TLS-ALPN-01 challenges, likewise. */
  readonly challenges: ReadonlyMap<string, string>
  /** The same on all nodes, so that a client with a sticky cookie meets its task through each of them. */
  readonly cookieKey: string
  /** Texts of the secrets that this node has, by name in lower case. */
  readonly secrets: ReadonlyMap<string, string>
  /** What has an address on the ingress network, and so can decide about requests. */
  readonly services: readonly IngressService[]
  /** What cannot be served, and why: a text for each. */
  readonly faults: readonly string[]
}

/** A route of a service, and the addresses of the tasks that serve it. */
export interface IngressBackend {
  readonly serviceId: string
  readonly serviceName: string
  readonly route: HttpRoute
  readonly addresses: readonly string[]
}

interface IngressService extends Pick<NetworkService, 'names' | 'group' | 'nameInGroup'> {
  readonly addresses: readonly string[]
}

/** Results for the objects of earlier tables: with 1,000 services, reading all again takes half a second. */
export class IngressCache {
  readonly #routes = new WeakMap<NetworkService, HttpRoutes | string>()
  readonly #pems = new WeakMap<Secret, string | undefined>()

  /** A text says why the labels are invalid. */
  routesOf(service: NetworkService): HttpRoutes | string {
    const ports = service.ports.map(({ targetPort }) => targetPort)
    const read = this.#routes.get(service) ?? orReason(() => readHttpRoutes(service.httpLabels, { ports }))
    this.#routes.set(service, read)
    return read
  }

  /** Undefined if the secret has no certificate with its key. */
  certificateIn(secret: Secret | undefined): string | undefined {
    if (secret === undefined) return undefined
    if (!this.#pems.has(secret)) this.#pems.set(secret, usableCertificate(savedText(secret.spec?.data)))
    return this.#pems.get(secret)
  }
}

/** The routes in a table of the ingress network, and the certificates that this node has for them. */
export function ingressState(
  table: NetworkTable,
  secrets: ReadonlyMap<string, Secret>,
  cache = new IngressCache(),
): IngressState {
  const byName = new Map(
    [...secrets.values()].map(secret => [secret.spec?.annotations?.name.toLowerCase() ?? '', secret]),
  )
  const faults: string[] = []
  const claimants = claimantsOf(table, cache, faults)
  const settled = settleRoutes(claimants)
  for (const { name, routes } of claimants)
    for (const route of routes) {
      const reason = settled.lost.get(route) ?? settled.overruled.get(route)
      if (reason !== undefined) faults.push(`service ${name}: ${reason}`)
    }
  const certificates = certificatesOf(claimants, settled, byName, cache, faults)
  const addresses = new Map(table.services.map(service => [service.serviceId, addressesOf(service)]))
  addresses.set(DASHBOARD_NAME, [DASHBOARD_ADDRESS])
  return {
    ...(table.httpIngress ?? make('HttpIngress', {})),
    backends: settled.served.map(({ service: { id, name }, route }) => ({
      serviceId: id,
      serviceName: name,
      route,
      addresses: addresses.get(id) ?? [],
    })),
    certificates,
    challenges: new Map(
      [...secrets.values()].flatMap(({ certificate }) =>
        certificate?.challenge === undefined ? [] : [[certificate.host, certificate.challenge]],
      ),
    ),
    cookieKey: table.networkId,
    secrets: new Map([...byName].map(([name, secret]) => [name, savedText(secret.spec?.data)])),
    services: table.services.map(service => ({ ...service, addresses: addressesOf(service) })),
    faults: [...new Set(faults)],
  }
}

/** The services, and the dashboard, which has its host to itself. */
function claimantsOf(
  { services, httpIngress }: NetworkTable,
  cache: IngressCache,
  faults: string[],
): readonly Claimant[] {
  const dashboard = httpIngress?.dashboard
  const claimants = services.flatMap((service): readonly Claimant[] => {
    const { serviceId: id, name, routeTimes: times = NO_TIMES, takesRoutesFrom: takesFrom } = service
    const read = cache.routesOf(service)
    if (typeof read === 'string') {
      faults.push(`service ${name} has no routes: ${read}`)
      return []
    }
    const routes = read.routes.filter(({ host }) => host !== dashboard?.host)
    if (routes.length < read.routes.length) faults.push(`service ${name}: ${takenByDashboard(dashboard?.host ?? '')}`)
    return [{ id, name, routes, times, takesFrom, isReady: addressesOf(service).length > 0 }]
  })
  const dashboardClaimant = { id: DASHBOARD_NAME, name: DASHBOARD_NAME, times: NO_TIMES, isReady: true }
  return [{ ...dashboardClaimant, routes: dashboardRoutes(dashboard) }, ...claimants]
}

/** Those of the authority, but where the route that decides for a host names a secret. */
function certificatesOf(
  claimants: readonly Claimant[],
  settled: Settlement,
  secrets: ReadonlyMap<string, Secret>,
  cache: IngressCache,
  faults: string[],
): ReadonlyMap<string, string> {
  const certificates = new Map<string, string>()
  for (const secret of secrets.values()) {
    if (secret.certificate === undefined || (secret.spec?.data.length ?? 0) === 0) continue
    const pem = cache.certificateIn(secret)
    if (pem !== undefined) certificates.set(secret.certificate.host, pem)
    else faults.push(lacksCertificate(secret.certificate.host, secret.spec?.annotations?.name ?? ''))
  }
  for (const route of claimants.flatMap(({ routes }) => routes)) {
    const { host, tls } = route
    const owner = settled.certificates.get(host)
    // The certificate of the wildcard serves it.
    if (owner !== undefined && owner.host !== host) certificates.delete(host)
    else if (owner === route && typeof tls === 'object') {
      const pem = cache.certificateIn(secrets.get(tls.secret.toLowerCase()))
      if (pem !== undefined) certificates.set(host, pem)
      else faults.push(lacksCertificate(host, tls.secret))
    }
  }
  return certificates
}

function lacksCertificate(host: string, secret: string): string {
  return `${host} has no HTTPS: secret ${secret} needs a certificate and its key in PEM`
}

function addressesOf({ backends, backends6 }: NetworkService): readonly string[] {
  return backends.length > 0 ? backends : backends6
}

/**
 * The certificate, its chain and its key in a file, in plain PEM; undefined if they do not fit together. Whatever else
 * the file has is left out, since the text also goes over HAProxy's control socket.
 */
function usableCertificate(text: string): string | undefined {
  try {
    const key = createPrivateKey(text)
    const chain = (text.match(CERTIFICATE) ?? []).map(pem => new X509Certificate(pem))
    const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN
    if (bits < RSA_BITS_MIN || chain[0]?.checkPrivateKey(key) !== true) return undefined
    return [...chain, key.export({ type: 'pkcs8', format: 'pem' })].map(part => part.toString()).join('')
  } catch {
    return undefined
  }
}
