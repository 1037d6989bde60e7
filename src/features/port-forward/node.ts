import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Engine } from '../../../agent/engine/engine.ts'
import type { NetnsSockets } from '../../../agent/kernel/dns-sockets.ts'
import type { Clock } from '../../base/clock.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import type { NodeFeature } from '../../daemon/node-feature.ts'
import type { Reply } from '../../http/server/reply.ts'
import { route, type Route } from '../../http/server/route.ts'

export const TUNNEL_PROTOCOL = 'h2c'
/** Timeout for connecting to a container's port. Reached when a program listens but its accept queue is full. */
const CONNECT_TIMEOUT_MS = 10_000

export interface ContainerPortDeps {
  readonly engine: Pick<Engine, 'containers'>
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly clock: Clock
}

/** Connects tunnels to the ports of this node's tasks. */
export const PORT_FORWARD_NODE: NodeFeature = {
  routes: (deps, guard) => [nodePortForwardRoute(deps, { guard, isOfTask: deps.isOfTask })],
}

/** The node-to-node route that terminates a tunnel proxied by a manager. */
function nodePortForwardRoute(
  deps: ContainerPortDeps,
  { guard, isOfTask }: { readonly guard: () => void; readonly isOfTask: (containerId: string) => boolean },
): Route {
  return route('POST', '/shoal/containers/{id}/port-forward', ({ params: { id = '' } }) => {
    guard()
    if (!isOfTask(id)) throw new ShoalError('not-found', 'no-such-container', `No such container: ${id}`)
    return tunnelReply(deps, id)
  })
}

/** Turns a request's connection into a tunnel to the ports of a container on this host. */
export async function tunnelReply(deps: ContainerPortDeps, containerId: string): Promise<Reply> {
  await runningContainer(deps, containerId)
  const { serveTunnel } = await import('../../platform/tunnel/serve-tunnel.ts')
  const take = (connection: Duplex): void =>
    serveTunnel(connection, port => connectInside(deps, containerId, port), deps.clock)
  return { kind: 'upgrade', protocol: TUNNEL_PROTOCOL, take }
}

/** Connects to a port from inside the container's network namespace, which also reaches loopback-only listeners. */
async function connectInside(deps: ContainerPortDeps, containerId: string, port: number): Promise<Socket> {
  const { pid, addresses } = await runningContainer(deps, containerId)
  for (const address of ['127.0.0.1', '::1', ...addresses]) {
    const socket = await tryAddress(deps, `/proc/${pid}/ns/net`, address, port)
    if (socket !== undefined) return socket
  }
  throw new ShoalError('unavailable', 'port-unreachable', `nothing listens on TCP port ${port}`)
}

async function runningContainer(
  { engine }: ContainerPortDeps,
  containerId: string,
): Promise<{ readonly pid: number; readonly addresses: readonly string[] }> {
  const { State, NetworkSettings } = await engine.containers.inspect(containerId)
  if (State?.Running !== true || !State.Pid)
    throw new ShoalError('conflict', 'not-running', 'the container of the task is not running')
  const addresses = Object.values(NetworkSettings?.Networks ?? {}).flatMap(network => [
    network.IPAddress || [],
    network.GlobalIPv6Address || [],
  ])
  return { pid: State.Pid, addresses: addresses.flat() }
}

/** Connects to one address in a network namespace. Returns undefined if nothing listens there. */
async function tryAddress(
  { sockets, clock }: ContainerPortDeps,
  netns: string,
  address: string,
  port: number,
): Promise<Socket | undefined> {
  let socket: Socket
  try {
    socket = new Socket({ fd: sockets.connect(netns, address, port), allowHalfOpen: true })
  } catch (error) {
    // A container may have no IPv6.
    if (hasCode(error, 'socket-failed', 'protocol-unsupported')) return undefined
    throw error
  }
  return new Promise((resolve, reject) => {
    const timer = clock.after(CONNECT_TIMEOUT_MS, () => {
      reject(new ShoalError('unavailable', 'port-unreachable', `TCP port ${port} accepts no connection`))
      socket.destroy()
    })
    socket.on('error', () => undefined)
    // Node emits no connect event for an adopted descriptor, so an empty write is used to learn the outcome.
    socket.write(Buffer.alloc(0), error => {
      timer.cancel()
      resolve(error ? undefined : socket)
    })
  })
}
