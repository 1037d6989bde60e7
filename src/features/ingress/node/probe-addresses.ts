/** Sends requests along the addresses of a stack, as a visitor of this node would. */
import { isIPv4 } from 'node:net'
import type { AddressSurvey, PortProbe, RouteProbe } from '../../../api/generated/addresses.ts'
import type { Observation } from '../../../api/generated/objects.ts'
import { ADDRESS_REQUEST_TIMEOUT_MS } from '../../../api/swarm/address-report.ts'
import { normalPath, type HttpRoute } from '../../../api/swarm/http/http-route.ts'
import type { HttpStep } from '../../../api/swarm/http/http-step.ts'
import { routeKey } from '../../../api/swarm/http/route-conflicts.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { poll } from '../../../base/async/poll.ts'
import type { Clock } from '../../../base/clock.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import {
  coversLoopback,
  LOOPBACK_ADDRESS,
  requestOnce,
  type ProxyProbeDeps,
  type ProxyResponse,
} from './probe-proxy.ts'
import type { OpenSocket } from './probe-socket.ts'
import { portFault } from './probe-task.ts'
import type { ProxyController } from './proxy/http-ingress.ts'
import type { DesiredProxyState, IngressBackend } from './proxy/ingress-state.ts'
import { hasCertificate } from './proxy/route-maps.ts'

const CONCURRENCY = 64
/** The proxy has no state while it applies a change. */
const STATE_TIMEOUT_MS = 1_000
const STATE_POLL_MS = 10
/** Stands for the `*` of a wildcard route. */
const WILDCARD_LABEL = 'shoal-check'
const ANY_ADDRESS = '0.0.0.0'
/** The statuses with which the proxy says that it has no route, or no answer of a task. */
const PROXY_FAILURES = [404, 502, 503, 504]

export interface AddressProbeDeps extends Pick<ProxyProbeDeps, 'open' | 'proxy'> {
  readonly controller: Pick<ProxyController, 'state' | 'problem'>
  /** The host's own network: the addresses of its interfaces, and a way to connect from it. */
  readonly host: { readonly addresses: () => readonly string[]; readonly open: OpenSocket }
  /** Why the host's port 80 does not lead to the proxy. */
  readonly portProblem: (signal: AbortSignal) => Promise<string | undefined>
  /** Whether the daemon's own rules forward published ports. Other rules may admit visitors, but not this host. */
  readonly forwardsPorts: boolean
  /** Where ports in host mode are published by default. */
  readonly defaultHostIp: string
  readonly clock: Clock
}

/** @returns one observation for each probe */
export async function probeAddresses(
  { probes, nodeAddress }: Omit<AddressSurvey, 'id'>,
  deps: AddressProbeDeps,
  signal: AbortSignal,
): Promise<readonly Observation[]> {
  const { clock } = deps
  const endMs = clock.monotonicMs() + ADDRESS_REQUEST_TIMEOUT_MS
  const limiter = new Limiter(CONCURRENCY)
  let served: Promise<DesiredProxyState | string> | undefined
  return Promise.all(
    probes.map(async ({ route, port }) =>
      limiter.run(async (): Promise<Observation> => {
        // Half the time is still a fair chance to answer.
        if (endMs - clock.monotonicMs() < ADDRESS_REQUEST_TIMEOUT_MS / 2) return unchecked('too many addresses')
        if (port !== undefined) return probePort(port, nodeAddress, deps, signal)
        if (route === undefined) return unchecked('the node is too old')
        const state = await (served ??= servedState(deps, signal))
        if (typeof state === 'string') return { state: 'unserved', note: state }
        return probeRoute(route, state, { ...deps, signal, timeoutMs: Math.max(1, endMs - clock.monotonicMs()) })
      }),
    ),
  )
}

async function probePort(
  { port, hostIps, isOfHost }: PortProbe,
  nodeAddress: string,
  { host, forwardsPorts, defaultHostIp, clock }: AddressProbeDeps,
  signal: AbortSignal,
): Promise<Observation> {
  if (!forwardsPorts) return unchecked('the node has iptables=false')
  const published = hostIps.length > 0 ? hostIps : [(isOfHost && defaultHostIp) || ANY_ADDRESS]
  // The spec may name any address, so only the host's own count. The daemon itself may accept connections over IPv6.
  const isOwn = (ip: string): boolean => isIPv4(ip) && (ip.startsWith('127.') || host.addresses().includes(ip))
  const address = published.flatMap(ip => (ip === ANY_ADDRESS ? [nodeAddress, LOOPBACK_ADDRESS] : ip)).find(isOwn)
  if (address === undefined) return unchecked(published.some(isIPv4) ? 'not an address of the node' : 'IPv6 only')
  const fault = await portFault({ address, port }, { open: host.open, clock, signal })
  if (fault === undefined) return { state: 'answered', note: '' }
  return { state: 'silent', note: fault === 'refuses' ? 'connection refused' : 'no connection' }
}

/** What the proxy serves, or why it does not. */
async function servedState(
  { controller, portProblem, clock }: AddressProbeDeps,
  signal: AbortSignal,
): Promise<DesiredProxyState | string> {
  const options = { clock, signal, intervalMs: STATE_POLL_MS, timeoutMs: STATE_TIMEOUT_MS }
  const state = await poll(() => controller.state ?? controller.problem, options)
  if (typeof state !== 'object') return state ?? 'it has not loaded the routes yet'
  using deadline = new Deadline(clock, STATE_TIMEOUT_MS, signal)
  return (await portProblem(deadline.signal)) ?? state
}

async function probeRoute(
  { serviceId, key, port, protocol }: RouteProbe,
  { backends, certificates, proxyProtocol }: DesiredProxyState,
  deps: Omit<ProxyProbeDeps, 'expectsHeader' | 'hosts'>,
): Promise<Observation> {
  const holders = backends.filter(({ route }) => routeKey(route) === key)
  const { route, addresses = [] } = holders.find(each => each.serviceId === serviceId) ?? {}
  if (route === undefined && holders.length > 0) return unchecked('another service has the route')
  if (route?.port !== port || route.protocol !== protocol)
    return { state: 'silent', note: 'the proxy does not have the route' }

  const host = route.host.replace('*', WILDCARD_LABEL)
  const receivers = backends.filter(each => mayReceive(each, route, host))
  if (receivers.some(each => each.serviceId !== serviceId)) return unchecked('another service shares the route')
  const steps = receivers.flatMap(each => stepsOf(each.route))
  // If no request reaches the tasks, a connection to one at least shows a wrong port.
  const orClosed = async (seen: Observation): Promise<Observation> => {
    const address = steps.some(({ kind }) => kind === 'maintenance') ? undefined : addresses[0]
    const isClosed = address !== undefined && (await portFault({ address, port }, deps)) === 'refuses'
    return isClosed ? { state: 'silent', note: `its task refuses connections on port ${port}` } : seen
  }
  // The proxy would pass the request on to whatever address the label names.
  if (steps.some(({ kind }) => kind === 'forwardAuth')) return orClosed(unchecked('it has forward authentication'))

  const isSecure = route.tls !== 'off' && hasCertificate(new Set(certificates.keys()), route.host)
  const lacksCertificate = route.tls !== 'off' && !isSecure
  const url = new URL(`${isSecure ? 'https' : 'http'}://${host}`)
  url.pathname = route.path
  const response = await requestOnce(url, { ...deps, expectsHeader: proxyProtocol.some(coversLoopback) })
  const { address, status, asksToRetry } = response
  if (address !== undefined)
    return {
      state: lacksCertificate ? 'plain' : 'answered',
      note: '',
      status,
      responder: address,
      ...(asksToRetry && { asksToRetry }),
    }
  const needsHttps = route.isHttpsOnly === true || steps.some(({ kind }) => kind === 'auth')
  const seen = lacksCertificate && needsHttps ? unchecked('it waits for its certificate') : proxyAnswer(response, steps)
  return seen.state === 'silent' ? seen : orClosed(seen)
}

/** Whether a request for the route's own path could go to this backend. */
function mayReceive({ route: other }: IngressBackend, route: HttpRoute, host: string): boolean {
  const [path, otherPath] = [normalPath(route.path), normalPath(other.path)]
  if (other.host === route.host) return otherPath === path && (other.exact === true || route.exact !== true)
  return other.host === host
}

function stepsOf({ middlewares, plain }: HttpRoute): readonly HttpStep[] {
  return [...(middlewares.steps ?? []), ...(plain?.middlewares.steps ?? [])]
}

/** What it means that no task has answered. */
function proxyAnswer({ status, isTimeout }: ProxyResponse, steps: readonly HttpStep[]): Observation {
  if (status === 0) return { state: 'silent', note: isTimeout ? 'the request timed out' : 'the connection was closed' }
  const isMeant = steps.some(step => step.kind === 'maintenance' || (step.kind === 'allow' && step.status === status))
  return {
    state: PROXY_FAILURES.includes(status) && !isMeant ? 'silent' : 'guarded',
    note: `the proxy answers ${status}`,
  }
}

function unchecked(note: string): Observation {
  return { state: 'unchecked', note }
}
