import { createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { IngressProxy } from '../../../../agent/exec/ingress-proxy.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import { DASHBOARD_ADDRESS, DASHBOARD_PORT } from '../../../api/swarm/http/dashboard-route.ts'
import type { Logger } from '../../../base/logger.ts'

const CONNECTIONS_MAX = 1_024
/** For the proxy to close its side after the manager has. */
const LINGER_MS = 5_000

export interface DashboardDoorParts {
  readonly sockets: Pick<NetnsSockets, 'bind'>
  readonly netnsOf: (networkId: string) => string
  /** Opens a connection to a manager. */
  readonly connect: () => Duplex
  readonly logger: Logger
}

/**
 * Takes the dashboard's requests from this host's proxy. It listens on the loopback interface of the proxy's network
 * namespace, which neither containers nor the host's users can reach.
 */
export class DashboardDoor implements Disposable {
  readonly #parts: DashboardDoorParts
  readonly #sockets = new Set<Socket>()
  #open: { readonly server: Server; readonly networkId: string; readonly host: string } | undefined

  constructor(parts: DashboardDoorParts) {
    this.#parts = parts
  }

  /** The same proxy; the door is open while its table has the dashboard. */
  observe(proxy: IngressProxy): IngressProxy {
    return {
      apply: async (table, secrets) => {
        try {
          this.#follow(table.networkId, table.httpIngress?.dashboard?.host)
        } finally {
          // The routes of services do not depend on the door.
          await proxy.apply(table, secrets)
        }
      },
      stop: async networkId => {
        if (networkId === undefined || networkId === this.#open?.networkId) this[Symbol.dispose]()
        await proxy.stop(networkId)
      },
    }
  }

  /** Also ends open pages and terminals. */
  [Symbol.dispose](): void {
    this.#open?.server.close()
    this.#open = undefined
    for (const socket of this.#sockets) socket.destroy()
  }

  #follow(networkId: string, host: string | undefined): void {
    if (host === this.#open?.host && networkId === this.#open?.networkId) return
    this[Symbol.dispose]()
    if (host === undefined) return
    const { sockets, netnsOf, logger } = this.#parts
    const { fd } = sockets.bind(netnsOf(networkId), 'tcp', DASHBOARD_ADDRESS, DASHBOARD_PORT)
    const server = createServer({ noDelay: true }, socket => this.#accept(socket))
    server.maxConnections = CONNECTIONS_MAX
    server.on('error', err => logger.warn('cannot take a connection for the dashboard', { err })).listen({ fd })
    this.#open = { server, networkId, host }
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket)
    socket.on('error', () => socket.destroy()).on('close', () => this.#sockets.delete(socket))
    // The proxy's checks send nothing, and concern no manager.
    socket.once('data', (first: Buffer) => {
      const manager = this.#parts.connect()
      manager.on('error', () => socket.destroy())
      socket.on('close', () => manager.destroy())
      socket.on('finish', () => socket.setTimeout(LINGER_MS, () => socket.destroy()))
      manager.write(first)
      socket.pipe(manager).pipe(socket)
    })
  }
}
