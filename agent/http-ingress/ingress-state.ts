import { make } from '../../src/api/codec/codec.ts'
import type { HttpIngress, NetworkService, NetworkTable } from '../../src/api/swarm/dispatcher.ts'
import type { HttpRoute, HttpRoutes } from '../../src/api/swarm/http/http-route.ts'
import { readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import { orReason } from '../../src/api/swarm/label-values.ts'
import type { Secret } from '../../src/api/swarm/objects.ts'
import { isUsableCertificate } from './usable-certificate.ts'

/** What the proxy of this host has to serve. */
export interface IngressState extends HttpIngress {
  readonly backends: readonly IngressBackend[]
  /** Certificates with their chains and keys in PEM, by host name. */
  readonly certificates: ReadonlyMap<string, string>
  /** Validation certificates of TLS-ALPN-01 challenges, likewise. */
  readonly challenges: ReadonlyMap<string, string>
  /** The same on all nodes, so that a client with a sticky cookie meets its task through each of them. */
  readonly cookieKey: string
  /** Texts of the secrets that this node has, by name. */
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

export interface IngressService extends Pick<NetworkService, 'names' | 'group' | 'nameInGroup'> {
  readonly addresses: readonly string[]
}

/** Results for the objects of earlier tables: with 1,000 services, reading all again takes half a second. */
export class IngressCache {
  readonly #routes = new WeakMap<NetworkService, HttpRoutes | string>()
  readonly #usable = new WeakMap<Secret, boolean>()

  /** A text says why the labels are invalid. */
  routesOf(service: NetworkService): HttpRoutes | string {
    const ports = service.ports.map(({ targetPort }) => targetPort)
    const read = this.#routes.get(service) ?? orReason(() => readHttpRoutes(service.httpLabels, { ports }))
    this.#routes.set(service, read)
    return read
  }

  hasCertificate(secret: Secret): boolean {
    const isUsable = this.#usable.get(secret) ?? isUsableCertificate(textOf(secret))
    this.#usable.set(secret, isUsable)
    return isUsable
  }
}

/** The routes in a table of the ingress network, and the certificates that this node has for them. */
export function ingressState(
  table: NetworkTable,
  secrets: ReadonlyMap<string, Secret>,
  cache = new IngressCache(),
): IngressState {
  const byName = new Map([...secrets.values()].map(secret => [secret.spec?.annotations?.name ?? '', secret]))
  const texts = new Map([...byName].map(([name, secret]) => [name, textOf(secret)]))
  const certificateIn = (name: string): string | undefined => {
    const secret = byName.get(name)
    return secret !== undefined && cache.hasCertificate(secret) ? texts.get(name) : undefined
  }
  const certificates = new Map<string, string>()
  const faults: string[] = []
  const challenges = new Map<string, string>()
  for (const { certificate, spec } of secrets.values()) {
    if (certificate === undefined) continue
    const pem = texts.get(spec?.annotations?.name ?? '') ?? ''
    if (pem !== '') certificates.set(certificate.host, pem)
    if (certificate.challenge !== undefined) challenges.set(certificate.host, certificate.challenge)
  }
  const backends = table.services.flatMap(service => {
    const read = cache.routesOf(service)
    if (typeof read === 'string') {
      faults.push(`service ${service.name} has no routes: ${read}`)
      return []
    }
    return read.routes.map((route): IngressBackend => {
      const own = typeof route.tls === 'object' ? certificateIn(route.tls.secret) : undefined
      if (own !== undefined) certificates.set(route.host, own)
      else if (typeof route.tls === 'object')
        faults.push(`${route.host} has no HTTPS: secret ${route.tls.secret} needs a certificate and its key in PEM`)
      return { serviceId: service.serviceId, serviceName: service.name, route, addresses: addressesOf(service) }
    })
  })
  return {
    ...(table.httpIngress ?? make('HttpIngress', {})),
    backends,
    certificates,
    challenges,
    cookieKey: table.networkId,
    secrets: texts,
    services: table.services.map(service => ({ ...service, addresses: addressesOf(service) })),
    faults,
  }
}

function addressesOf({ backends, backends6 }: NetworkService): readonly string[] {
  return backends.length > 0 ? backends : backends6
}

function textOf({ spec }: Secret): string {
  return Buffer.from(spec?.data ?? new Uint8Array()).toString()
}
