import type { HttpIngress, IngressRoute } from '../../features/ingress/model.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { hostIpsOf } from '../../api/swarm/host/host-ips.ts'
import type { Endpoint } from '../../client/endpoint.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { HTTPS_HINT } from './ingress.ts'

const HTTPS_PORTS = [443, 8443, 9443]
/** Databases, brokers and caches, to which no http:// leads. Below 1024 only the ports around 80 are taken for HTTP. */
const OTHER_PORTS = [1433, 1883, 3306, 5432, 5672, 6379, 9092, 11211, 27017]

/** Prints where the services answer, and what keeps a host name from answering. */
export function tellAddresses(
  context: CliContext,
  services: readonly Service[],
  ingress: HttpIngress,
  host: string,
): void {
  const rows = services.flatMap(service => {
    const name = service.Spec?.Name ?? ''
    const routes = ingress.Routes.filter(({ Service }) => Service === name)
    return [...new Set([...routes.map(routeText), ...portTexts(service, host)])].map(text => [name, text] as const)
  })
  const width = Math.max(0, ...rows.map(([name]) => name.length))
  for (const [name, text] of rows) print(context, `  ${name.padEnd(width)}  ${text}`)
  const own = ingress.Routes.filter(({ Service }) => services.some(({ Spec }) => Spec?.Name === Service))
  const waiting = own.find(({ State }) => State !== 'ready' && State !== 'maintenance')
  if (waiting === undefined) return
  if (!ingress.IsOn || (ingress.Authority === '' && waiting.TLS === 'auto'))
    return printError(
      context,
      `${ingress.IsOn ? 'The cluster has no certificate authority' : 'The HTTP ingress is off'}. ${HTTPS_HINT}`,
    )
  printError(context, `For the cause and its remedy: shoal ingress check ${waiting.Host}`)
}

/** The name by which this computer reaches the cluster, unless that may be an alias of ssh. */
export function hostOf(endpoint: Endpoint, nodeAddress: string): string {
  const host = 'host' in endpoint && /[.:]/.test(endpoint.host) ? endpoint.host : nodeAddress
  return host.includes(':') ? `[${host}]` : host
}

function routeText({ Host, Path, TLS, State }: IngressRoute): string {
  const url = `${TLS === 'off' ? 'http' : 'https'}://${Host}${Path}`
  return State === 'ready' ? url : `${url} (${State === 'off' ? 'not served yet' : State})`
}

function portTexts({ Endpoint, Spec }: Service, host: string): readonly string[] {
  return (Endpoint?.Ports ?? []).flatMap(({ Protocol = 'tcp', PublishedPort = 0, TargetPort = 0, PublishMode }) => {
    if (PublishedPort === 0) return []
    const port = {
      protocol: Protocol === 'udp' || Protocol === 'sctp' ? Protocol : 'tcp',
      targetPort: TargetPort,
      publishedPort: PublishedPort,
    } as const
    const bound = hostIpsOf(Spec?.TaskTemplate?.ContainerSpec?.HostConfig?.HostIps ?? {}, port).filter(
      ip => !['0.0.0.0', '::'].includes(ip),
    )
    if (bound.length > 0) return `port ${PublishedPort}/${Protocol} of ${bound.join(', ')}, on the nodes`
    if (PublishMode === 'host') return `port ${PublishedPort}/${Protocol} of the nodes that run it`
    const scheme = Protocol === 'tcp' ? schemeOf(PublishedPort, TargetPort) : undefined
    return scheme === undefined ? `${host}:${PublishedPort}/${Protocol}` : `${scheme}://${host}:${PublishedPort}/`
  })
}

/** A guess from the numbers of a TCP port. */
export function schemeOf(published: number, target: number): 'http' | 'https' | undefined {
  if (target >= 80 && target < 100) return 'http'
  if (HTTPS_PORTS.includes(target) || published === 443) return 'https'
  return target < 1024 || OTHER_PORTS.includes(target) ? undefined : 'http'
}
