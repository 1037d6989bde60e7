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
import { decodeTextFile } from '../../../../api/swarm/http/htpasswd.ts'
import type { HttpRoute, HttpRoutes } from '../../../../api/swarm/http/http-route.ts'
import { readHttpRoutes } from '../../../../api/swarm/http/read-http-routes.ts'
import { settleRoutes, type Claimant, type Settlement } from '../../../../api/swarm/http/settle-routes.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { invalidSpec } from '../../../../api/swarm/validate-annotations.ts'
import type { KeptAssets } from './asset-rules.ts'
import type { NodeHealth } from './health-rules.ts'

/** Default route timestamps, since a leader on Shoal 0.1.0 sends none. Service ids then decide route conflicts. */
const NO_TIMES: RouteTimes = { sinceMs: 0, laterMs: {} }

const RSA_BITS_MIN = 2048
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g

/** The desired state of this node's HAProxy. */
export interface DesiredProxyState extends HttpIngress {
  readonly health?: NodeHealth
  readonly assets?: KeptAssets | undefined
  /** The routes to serve, oldest first. */
  readonly backends: readonly IngressBackend[]
  /** Certificates with their chains and keys in PEM, by host name. */
  readonly certificates: ReadonlyMap<string, string>
  /** Validation certificates for TLS-ALPN-01 challenges in PEM, by host name. */
  readonly challenges: ReadonlyMap<string, string>
  /** Key for sticky cookies. The same on all nodes, so that a client reaches the same task through any node. */
  readonly cookieKey: string
  /** Contents of the secrets that this node has, by lower-case name. */
  readonly secrets: ReadonlyMap<string, string>
  /** The services on the ingress network, which can be targets of forward authentication. */
  readonly services: readonly IngressService[]
  /** One message for each route or certificate that cannot be served. */
  readonly faults: readonly string[]
}

/** A route of a service, and the addresses of the tasks that serve it. */
export interface IngressBackend {
  readonly serviceId: string
  readonly serviceName: string
  readonly route: HttpRoute
  readonly addresses: readonly string[]
  /** Its only task is being replaced, and requests wait until then. */
  readonly holdUntilMs?: number | undefined
}

interface IngressService extends Pick<NetworkService, 'names' | 'group' | 'nameInGroup'> {
  readonly addresses: readonly string[]
}

/** Caches parsed labels and certificates across network tables: parsing 1,000 services takes half a second. */
export class IngressCache {
  readonly #routes = new WeakMap<NetworkService, HttpRoutes | string>()
  readonly #pems = new WeakMap<Secret, string | undefined>()

  /** The service's parsed routes, or an error message if its labels are invalid. */
  routesOf(service: NetworkService): HttpRoutes | string {
    const ports = service.ports.map(({ targetPort }) => targetPort)
    const read =
      this.#routes.get(service) ??
      orReason(() => withVerifyDefault(readHttpRoutes(service.httpLabels, { ports }), service))
    this.#routes.set(service, read)
    return read
  }

  /** The secret's certificate and key in PEM; undefined if the secret has no usable pair. */
  certificateIn(secret: Secret | undefined): string | undefined {
    if (secret === undefined) return undefined
    if (!this.#pems.has(secret)) this.#pems.set(secret, extractChainAndKeyPem(decodeTextFile(secret.spec?.data)))
    return this.#pems.get(secret)
  }
}

function withVerifyDefault(read: HttpRoutes, { verifiesTls }: NetworkService): HttpRoutes {
  if (verifiesTls !== true) return read
  return { ...read, routes: read.routes.map(route => ({ ...route, transport: { verify: true, ...route.transport } })) }
}

/** The authorities in a secret, in PEM. @throws ShoalError `invalid-spec` */
export function authoritiesIn({ secrets }: DesiredProxyState, secret: string): readonly string[] {
  const found = secrets.get(secret.toLowerCase())?.match(PEM_CERTIFICATE)
  if (!found) throw invalidSpec(`the secret ${secret} of shoal.http.verify has no certificate in PEM`)
  return found.map(pem => new X509Certificate(pem).toString().trim())
}

/** Computes the desired proxy state from the ingress network's table and this node's secrets. */
export function desiredProxyState(
  table: NetworkTable,
  secrets: ReadonlyMap<string, Secret>,
  cache = new IngressCache(),
): DesiredProxyState {
  const byName = new Map(
    [...secrets.values()].map(secret => [secret.spec?.annotations?.name.toLowerCase() ?? '', secret]),
  )
  const faults: string[] = []
  const claimants = routeClaimants(table, cache, faults)
  const settled = settleRoutes(claimants)
  for (const { name, routes } of claimants)
    for (const route of routes) {
      const reason = settled.lost.get(route) ?? settled.overruled.get(route)
      if (reason !== undefined) faults.push(`service ${name}: ${reason}`)
    }
  const certificates = certificatesByHost(claimants, settled, byName, cache, faults)
  const addresses = new Map(table.services.map(service => [service.serviceId, taskAddressesOf(service)]))
  const holds = new Map(
    table.services.flatMap(({ serviceId, holdUntilMs }) => (holdUntilMs ? [[serviceId, { holdUntilMs }]] : [])),
  )
  addresses.set(DASHBOARD_NAME, [DASHBOARD_ADDRESS])
  return {
    ...(table.httpIngress ?? make('HttpIngress', {})),
    backends: settled.served.map(({ service: { id, name }, route }) => ({
      serviceId: id,
      serviceName: name,
      route,
      addresses: addresses.get(id) ?? [],
      ...holds.get(id),
    })),
    certificates,
    challenges: new Map(
      [...secrets.values()].flatMap(({ certificate }) =>
        certificate?.challenge === undefined ? [] : [[certificate.host, certificate.challenge]],
      ),
    ),
    cookieKey: table.networkId,
    secrets: new Map([...byName].map(([name, secret]) => [name, decodeTextFile(secret.spec?.data)])),
    services: table.services.map(service => ({ ...service, addresses: taskAddressesOf(service) })),
    faults: [...new Set(faults)],
  }
}

/** Everything that claims routes: the services, and the dashboard, whose host name no service may use. */
function routeClaimants(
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
    return [{ id, name, routes, times, takesFrom, isReady: taskAddressesOf(service).length > 0 }]
  })
  const dashboardClaimant = { id: DASHBOARD_NAME, name: DASHBOARD_NAME, times: NO_TIMES, isReady: true }
  return [{ ...dashboardClaimant, routes: dashboardRoutes(dashboard) }, ...claimants]
}

/** The certificate for each host: the ACME certificate, unless the route that owns the host's TLS names a secret. */
function certificatesByHost(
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
    else faults.push(describeMissingCertificate(secret.certificate.host, secret.spec?.annotations?.name ?? ''))
  }
  for (const route of claimants.flatMap(({ routes }) => routes)) {
    const { host, tls } = route
    const owner = settled.certificates.get(host)
    // The wildcard's certificate covers this host.
    if (owner !== undefined && owner.host !== host) certificates.delete(host)
    else if (owner === route && typeof tls === 'object') {
      const pem = cache.certificateIn(secrets.get(tls.secret.toLowerCase()))
      if (pem !== undefined) certificates.set(host, pem)
      else faults.push(describeMissingCertificate(host, tls.secret))
    }
  }
  return certificates
}

function describeMissingCertificate(host: string, secret: string): string {
  return `${host} has no HTTPS: secret ${secret} needs a certificate and its key in PEM`
}

function taskAddressesOf({ backends, backends6 }: NetworkService): readonly string[] {
  return backends.length > 0 ? backends : backends6
}

/**
 * Extracts the certificate, chain and key as plain PEM; undefined if they do not match. Drops all other content, since
 * the result is also sent over HAProxy's control socket.
 */
function extractChainAndKeyPem(text: string): string | undefined {
  try {
    const key = createPrivateKey(text)
    const chain = (text.match(PEM_CERTIFICATE) ?? []).map(pem => new X509Certificate(pem))
    const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN
    if (bits < RSA_BITS_MIN || chain[0]?.checkPrivateKey(key) !== true) return undefined
    return [...chain, key.export({ type: 'pkcs8', format: 'pem' })].map(part => part.toString()).join('')
  } catch {
    return undefined
  }
}
