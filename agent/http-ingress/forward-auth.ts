import type { ForwardAuth, HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { parseIp } from '../../src/base/ip-address.ts'
import { answer, RETRY_LATER } from './answers.ts'
import type { IngressState } from './ingress-state.ts'
import type { ServerMember } from './proxy-servers.ts'
import { quoted, removeHeader } from './quote.ts'
import { NO_REUSE, shortDigest, type Decider, type SharedParts } from './shared-parts.ts'

const ANSWER_LIMIT = '30s'

/**
 * Asks a service about each request, as Traefik does: an answer from 200 to 299 lets it pass, any other goes to the
 * client.
 * @throws `http-decider-unknown`
 */
export function forwardAuthRules(
  { address, responseHeaders }: ForwardAuth,
  serviceName: string,
  state: IngressState,
  parts: SharedParts,
): readonly string[] {
  const url = new URL(address)
  const decider = findDecider(url, serviceName, state)
  parts.deciders.set(decider.name, decider)
  const target = `http://${url.host}${url.pathname}${url.search}`
  // Begins with a comma, as HAProxy takes an empty word for none.
  const names = responseHeaders.map(name => `,${name.toLowerCase()}`).join('') || ','
  return [
    'http-request set-var(txn.passed) str(no)',
    `http-request lua.ask_decider ${parts.socket(decider.name)} ${quoted(target)} ${quoted(names)}`,
    ...answer(503, 'Nobody can decide about this request now.', '!{ var(txn.passed) -m str yes }', RETRY_LATER),
    ...responseHeaders.flatMap((name, at) => [
      removeHeader(name),
      `http-request set-header ${quoted(name)} %[var(txn.answer${at + 1})] if { var(txn.answer${at + 1}) -m found }`,
    ]),
  ]
}

/** The sections through which the proxy asks: they know the tasks, and go on to the next when one is away. */
export function deciderSection({ name }: Decider, parts: SharedParts, threads: string): readonly string[] {
  return [
    `listen ${name}`,
    `bind ${parts.socket(name)} ${threads}`,
    'no log',
    NO_REUSE,
    `timeout server ${ANSWER_LIMIT}`,
  ]
}

function findDecider(url: URL, serviceName: string, state: IngressState): Decider {
  const protocol = url.protocol === 'https:' ? 'https' : 'http'
  const port = Number(url.port || (protocol === 'https' ? 443 : 80))
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const name = `decider-${shortDigest(`${protocol} ${host} ${port} ${serviceName}`)}`
  if (parseIp(host) !== undefined) return { name, protocol, members: [{ port, addresses: [host] }] }
  const addresses = findService(host, serviceName, state)
  if (addresses !== undefined) return { name, protocol, members: [{ port, addresses }] }
  const own = state.backends.find(({ route }) => route.host === host)
  if (own !== undefined) return { name, ...routeOf(own.route, own.addresses) }
  throw new ShoalError(
    'failed-precondition',
    'http-decider-unknown',
    `no service with a route or a published port is called ${host}, which is to decide about requests`,
  )
}

/** A public name of this ingress: its tasks are asked directly. */
function routeOf(
  { port, protocol }: HttpRoute,
  addresses: readonly string[],
): { readonly protocol: HttpRoute['protocol']; readonly members: readonly ServerMember[] } {
  return { protocol, members: [{ port, addresses }] }
}

/** By its short name in the stack of the asking service, its full name or alias, or its short name in another stack. */
function findService(host: string, serviceName: string, { services }: IngressState): readonly string[] | undefined {
  const isHost = (name: string | undefined): boolean => name?.toLowerCase() === host.toLowerCase()
  const group = services.find(({ names }) => names.includes(serviceName))?.group
  const short = services.filter(({ nameInGroup }) => isHost(nameInGroup))
  const found =
    short.find(service => service.group === group) ??
    services.find(({ names }) => names.some(isHost)) ??
    (short.length === 1 ? short[0] : undefined)
  return found?.addresses
}
