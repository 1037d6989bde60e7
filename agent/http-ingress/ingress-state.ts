import type { NetworkService, NetworkTable } from '../../src/api/swarm/dispatcher.ts'
import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import { orReason } from '../../src/api/swarm/label-values.ts'
import type { Secret } from '../../src/api/swarm/objects.ts'
import { isUsableCertificate } from './usable-certificate.ts'

/** What the proxy of this host has to serve. */
export interface IngressState {
  readonly backends: readonly IngressBackend[]
  /** Certificates with their chains and keys in PEM, by host name. */
  readonly certificates: ReadonlyMap<string, string>
  /** Digest of the key of the cluster's ACME account; empty: none. */
  readonly acmeThumbprint: string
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

/** The routes in a table of the ingress network, and the certificates that this node has for them. */
export function ingressState(table: NetworkTable, secrets: ReadonlyMap<string, Secret>): IngressState {
  const texts = new Map([...secrets.values()].map(secret => [secret.spec?.annotations?.name ?? '', textOf(secret)]))
  const usable = new Map<string, string | undefined>()
  const certificateIn = (name: string): string | undefined => {
    const text = texts.get(name) ?? ''
    if (!usable.has(name)) usable.set(name, isUsableCertificate(text) ? text : undefined)
    return usable.get(name)
  }
  const certificates = new Map<string, string>()
  const faults: string[] = []
  for (const secret of secrets.values())
    if (secret.certificate !== undefined) certificates.set(secret.certificate.host, textOf(secret))
  const backends = table.services.flatMap(service => {
    const ports = service.ports.map(({ targetPort }) => targetPort)
    const read = orReason(() => readHttpRoutes(service.httpLabels, { ports }))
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
    backends,
    certificates,
    acmeThumbprint: table.httpIngress?.acmeThumbprint ?? '',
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
