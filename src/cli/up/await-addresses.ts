/** Checks that something listens behind the addresses that `shoal up` prints. */
import type { Service } from '../../api/engine/swarm-json.ts'
import { updateLabelsOf } from '../../api/swarm/labels/update-labels.ts'
import { poll } from '../../base/async/poll.ts'
import { ShoalError } from '../../base/errors.ts'
import type { IngressStatus, ServiceListeners } from '../../features/ingress/model.ts'
import { printError, type CliContext } from '../cli-context.ts'

const POLL_MS = 300
/** How long after its start a server that already listens on one port may take to open the others. */
const OTHER_PORTS_TIMEOUT_MS = 30_000

/** A service's routed or published container ports that accept no connections. */
export interface ClosedPorts {
  readonly ports: readonly number[]
  /** Why the service counts as down. Set if an HTTP route leads to a closed port, or if all the ports are closed. */
  readonly fault?: string
}

interface Target {
  readonly port: number
  readonly via: 'route' | 'ingress' | 'host'
}

/** Waits until the services listen, up to their listen timeout. @returns the ports that stay closed, by service name */
export async function awaitAddresses(
  context: CliContext,
  services: readonly Service[],
  ingress: IngressStatus,
): Promise<ReadonlyMap<string, ClosedPorts>> {
  const found = services.map(
    async service =>
      [service.Spec?.Name ?? '', await awaitService(context, service, targetsOf(service, ingress))] as const,
  )
  return new Map(await Promise.all(found))
}

async function awaitService(
  context: CliContext,
  { ID, Spec }: Service,
  targets: readonly Target[],
): Promise<ClosedPorts> {
  const name = Spec?.Name ?? ''
  const { listenTimeoutMs } = updateLabelsOf({ name, labels: Spec?.Labels ?? {} })
  let closed: ClosedPorts = { ports: [] }
  if (targets.length === 0 || listenTimeoutMs === 0) return closed
  const isDecided = async (): Promise<boolean> => {
    const { Sockets, RunningMs = 0 } = await readListeners(context, ID)
    // With no task to inspect, keep the last result, so that a task that crashes before it listens is reported.
    if (Sockets === undefined) return true
    const isFirstFault = closed.fault === undefined
    closed = findClosedPorts(name, targets, Sockets)
    if (closed.fault === undefined || RunningMs >= (Sockets.length > 0 ? OTHER_PORTS_TIMEOUT_MS : listenTimeoutMs))
      return true
    if (isFirstFault) printError(context, `Waiting, since ${closed.fault}`)
    return false
  }
  await poll(isDecided, {
    clock: context.clock,
    signal: context.signal,
    intervalMs: POLL_MS,
    timeoutMs: listenTimeoutMs,
  })
  return closed
}

export function findClosedPorts(
  service: string,
  targets: readonly Target[],
  sockets: NonNullable<ServiceListeners['Sockets']>,
): ClosedPorts {
  // A host-mode port needs a listener on the wildcard address: its traffic arrives on an interface that the container's
  // host name does not resolve to. Other ports need any non-loopback address.
  const reaches = ({ via }: Target, address: string): boolean =>
    via === 'host' ? ['0.0.0.0', '::'].includes(address) : !/^(::ffff:)?127\.|^::1$/.test(address)
  const closed = targets.filter(
    each => !sockets.some(({ Address, Port }) => Port === each.port && reaches(each, Address)),
  )
  const ports = [...new Set(closed.map(({ port }) => port))]
  // Some closed ports are fine: Compose files often publish an unused one, such as 443 or a debugger's.
  if (closed.length < targets.length && !closed.some(({ via }) => via === 'route')) return { ports }
  const others = sockets.map(({ Address, Port }) => `${Address.includes(':') ? `[${Address}]` : Address}:${Port}`)
  const instead = others.length === 0 ? 'it does not listen on any port' : `it listens on ${others.join(', ')}`
  return { ports, fault: `${service} does not answer on 0.0.0.0:${ports[0]}: ${instead}` }
}

function targetsOf({ Spec, Endpoint }: Service, { IsOn, Routes }: IngressStatus): readonly Target[] {
  const routes = Routes.filter(({ Service, State }) => IsOn && Service === Spec?.Name && State !== 'maintenance')
  return [
    ...routes.map(({ Port }): Target => ({ port: Port, via: 'route' })),
    ...(Endpoint?.Ports ?? [])
      .filter(({ Protocol = 'tcp' }) => Protocol === 'tcp')
      .map(({ TargetPort = 0, PublishMode }): Target => ({
        port: TargetPort,
        via: PublishMode === 'host' ? 'host' : 'ingress',
      })),
  ].filter(({ port }) => port > 0)
}

async function readListeners(context: CliContext, service: string | undefined): Promise<ServiceListeners> {
  try {
    return await context.api().get('/shoal/ingress/listeners', { service })
  } catch (error) {
    // Older managers lack the route, and the service may have been removed.
    if (error instanceof ShoalError && ['not-found', 'permission-denied'].includes(error.kind)) return {}
    throw error
  }
}
