import type { HttpIngress, IngressRoute } from '../../api/engine/ingress-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { poll } from '../../base/poll.ts'
import type { Endpoint } from '../../client/endpoint.ts'
import { ask } from '../ask.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { readSwarm, updateSwarm } from '../swarm/read-swarm.ts'
import { isAttended } from './check-plan.ts'

const CERTIFICATE_MS = 30_000
const POLL_MS = 300
/** SMTP, DNS, databases, brokers and caches, to which no http:// leads. */
const OTHER_PORTS = [22, 25, 53, 1433, 1883, 3306, 5432, 5672, 6379, 9092, 11211, 27017]
const AUTHORITY = 'letsencrypt'

export async function readIngress(context: CliContext): Promise<HttpIngress> {
  return context.api().get<HttpIngress>('/shoal/ingress')
}

/** The ingress takes ports 80 and 443 of all nodes, and the authority has terms: only a person turns them on. */
export async function askForAuthority(context: CliContext): Promise<string | undefined> {
  if (!isAttended(context) || (await readIngress(context)).IsOn) return undefined
  const question =
    "The HTTP ingress is off. Serve ports 80 and 443 on all nodes, with certificates of Let's Encrypt, whose terms " +
    'of service you accept by this? [y/N] '
  return /^y(es)?$/i.test(await ask(context, question)) ? AUTHORITY : undefined
}

/** Turns the ingress on, unless it is on with this authority. */
export async function useAuthority(context: CliContext, labels: readonly (readonly [string, string])[]): Promise<void> {
  const swarm = await readSwarm(context)
  const before = swarm.Spec?.Labels ?? {}
  if (labels.every(([name, value]) => before[name] === value)) return
  await updateSwarm(context, swarm, { ...swarm.Spec, Labels: { ...before, ...Object.fromEntries(labels) } })
  print(context, 'Turned the HTTP ingress on')
}

/** The ingress once the first certificates of these services have come, or will not come soon. */
export async function awaitCertificates(context: CliContext, services: readonly string[]): Promise<HttpIngress> {
  let isTold = false
  const settled = async (): Promise<HttpIngress | undefined> => {
    const ingress = await readIngress(context)
    const due = ingress.Routes.filter(({ Service, State }) => services.includes(Service) && isDue(State, ingress))
    if (due.length === 0) return ingress
    if (!isTold) print(context, `Waiting for the certificate of ${due.map(({ Host }) => Host).join(', ')}`)
    isTold = true
    return undefined
  }
  const { clock, signal } = context
  return (
    (await poll(settled, { clock, signal, intervalMs: POLL_MS, timeoutMs: CERTIFICATE_MS })) ?? readIngress(context)
  )
}

function isDue(state: IngressRoute['State'], { Authority }: HttpIngress): boolean {
  return state === 'ordering' || (state === 'no certificate' && Authority !== '')
}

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
      `${ingress.IsOn ? 'The cluster has no certificate authority' : 'The HTTP ingress is off'}. For HTTPS with ` +
        `Let's Encrypt, whose terms you accept by this: shoal up --acme-directory ${AUTHORITY}`,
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
    const [bound] = hostIpsOf(Spec?.TaskTemplate?.ContainerSpec?.HostConfig?.HostIps ?? {}, { TargetPort, PublishedPort, Protocol })
    if (bound !== undefined) return `port ${PublishedPort}/${Protocol} of ${bound} on the nodes`
    if (PublishMode === 'host') return `port ${PublishedPort}/${Protocol} of the nodes that run it`
    if (Protocol !== 'tcp' || OTHER_PORTS.includes(TargetPort)) return `${host}:${PublishedPort}/${Protocol}`
    return `${TargetPort === 443 ? 'https' : 'http'}://${host}:${PublishedPort}/`
  })
}
