import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { reset, splice, TUNNEL_CONNECTIONS_MAX } from '../../../platform/tunnel/tunnel-link.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import type { PortPair } from './port-pair.ts'
import type { ServiceTunnel } from './service-tunnel.ts'

/** A pool of clients that all fail makes one line in this time. */
const REPEAT_AFTER_MS = 5_000
const NO_IPV6 = ['EADDRNOTAVAIL', 'EAFNOSUPPORT']
const WHY_NOT: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use',
  EACCES: 'this user may not use the port',
  EADDRNOTAVAIL: 'this computer does not have the address',
}

/** Listens on local ports, and joins their connections to a service's. A connection that fails affects no other. */
export class Forwarder implements Disposable {
  readonly #context: CliContext
  readonly #tunnel: Pick<ServiceTunnel, 'connect'>
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  #told = { message: '', atMs: 0 }

  constructor(context: CliContext, tunnel: Pick<ServiceTunnel, 'connect'>) {
    this.#context = context
    this.#tunnel = tunnel
  }

  /**
   * @param addresses `localhost` stands for both loopbacks, since clients resolve it to either
   * @returns where it listens, as `127.0.0.1:5432`
   * @throws ShoalError `cannot-listen`
   */
  async listen(addresses: readonly string[], { local, remote }: PortPair): Promise<readonly string[]> {
    const places: string[] = []
    let port = local
    for (const host of new Set(addresses.flatMap(each => (each === 'localhost' ? ['127.0.0.1', '::1'] : each)))) {
      const shown = host.includes(':') ? `[${host}]` : host
      try {
        port = await this.#listenOn(host, port, remote)
        places.push(`${shown}:${port}`)
      } catch (error) {
        const { code = '' } = error as NodeJS.ErrnoException
        if (host === '::1' && !addresses.includes(host) && NO_IPV6.includes(code)) continue
        const hint = code === 'EADDRNOTAVAIL' ? '' : `; give another as in LOCAL_PORT:${remote}, or :${remote} for any`
        const message = `cannot listen on ${shown}:${port}: ${WHY_NOT[code] ?? messageOf(error)}${hint}`
        throw new ShoalError('failed-precondition', 'cannot-listen', message)
      }
    }
    return places
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#sockets) reset(socket)
  }

  async #listenOn(host: string, port: number, remote: number): Promise<number> {
    const server = createServer(
      { allowHalfOpen: true, pauseOnConnect: true },
      socket => void this.#join(socket, remote),
    )
    this.#servers.push(server)
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen({ host, port, ipv6Only: true, backlog: TUNNEL_CONNECTIONS_MAX }, resolve)
    })
    server.on('error', error => this.#tell(messageOf(error)))
    return (server.address() as AddressInfo).port
  }

  async #join(socket: Socket, port: number): Promise<void> {
    socket.on('error', () => undefined)
    if (this.#sockets.size >= TUNNEL_CONNECTIONS_MAX) {
      this.#tell(`Refused a connection: ${TUNNEL_CONNECTIONS_MAX} are open, which is the limit`)
      return reset(socket)
    }
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    try {
      splice(socket, await this.#tunnel.connect(port))
    } catch (error) {
      if (!this.#context.signal.aborted) this.#tell(`Refused a connection: ${messageOf(error)}`)
      reset(socket)
    }
  }

  #tell(message: string): void {
    const atMs = this.#context.clock.monotonicMs()
    if (message === this.#told.message && atMs < this.#told.atMs + REPEAT_AFTER_MS) return
    this.#told = { message, atMs }
    printError(this.#context, message)
  }
}
