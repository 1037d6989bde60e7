import { createServer, type AddressInfo, type Server } from 'node:net'
import type { Duplex } from 'node:stream'
import { connect as connectTls, createServer as createTlsServer, type TLSSocket } from 'node:tls'
import { NODE_PORT } from '../../src/api/engine/overlay.ts'
import { abortable } from '../../src/base/async/abort.ts'

const HANDSHAKE_TIMEOUT_MS = 30_000
/** Keepalive delay: a node must notice a peer that has vanished. */
export const KEEPALIVE_MS = 5_000
const CONNECTIONS_MAX = 256
/** The offer's key authenticates both ends, so no certificate is involved. */
const TLS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const

/** A TLS pre-shared key and its identity. */
export interface PortKey {
  readonly id: string
  readonly key: string | Uint8Array
}

/** An offer accepts connections from peers that know its pre-shared key. Disposal ends it and its connections. */
export interface PortOffer extends Disposable {
  /** The address and port to connect to; undefined if no port could be opened. */
  readonly place: Promise<{ readonly address: string; readonly port: number } | undefined>
}

interface Offer extends PortKey {
  readonly serve: (connection: Duplex) => void
}

/**
 * The TLS port on which other nodes fetch data from this one; unrelated to Kubernetes' NodePort. It is open only while
 * something is offered.
 */
export class NodePort {
  readonly #dataAddress: () => string
  readonly #offers = new Map<string, Offer>()
  readonly #claimed = new WeakMap<TLSSocket, Offer>()
  readonly #tls = createTlsServer({
    ...TLS,
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    pskCallback: (socket, identity) => {
      const offer = this.#offers.get(identity)
      if (offer !== undefined) this.#claimed.set(socket, offer)
      return offer === undefined ? null : Buffer.from(offer.key)
    },
  })
  #listener: { readonly address: string; readonly server: Promise<Server | undefined> } | undefined

  /** @param dataAddress the address that other nodes send data to */
  constructor(dataAddress: () => string) {
    this.#dataAddress = dataAddress
    this.#tls.on('tlsClientError', (_, socket) => socket.destroy())
    this.#tls.on('secureConnection', socket => {
      const offer = this.#claimed.get(socket.on('error', () => socket.destroy()))
      if (offer === undefined || this.#offers.get(offer.id) !== offer) socket.destroy()
      else offer.serve(socket)
    })
  }

  /** Calls `serve` with each connection that authenticates with this key. */
  offer({ id, key }: PortKey, serve: (connection: Duplex) => void): PortOffer {
    const connections = new Set<Duplex>()
    const offer: Offer = {
      id,
      key,
      serve: connection => {
        connections.add(connection)
        serve(connection.once('close', () => connections.delete(connection)))
      },
    }
    this.#offers.set(id, offer)
    const address = this.#dataAddress()
    if (this.#listener?.address !== address) this.#close()
    const listener = (this.#listener ??= { address, server: this.#listen(address) })
    return {
      place: listener.server.then(server => {
        // The next offer tries again.
        if (server === undefined && this.#listener === listener) this.#listener = undefined
        const bound = server?.address() as AddressInfo | null | undefined
        return bound ? { address, port: bound.port } : undefined
      }),
      [Symbol.dispose]: () => {
        if (this.#offers.get(id) === offer) this.#offers.delete(id)
        for (const connection of connections) connection.destroy()
        if (this.#offers.size === 0) this.#close()
      },
    }
  }

  /** Runs the TLS handshake on a connection, which need not have arrived through the port. */
  accept(connection: Duplex): void {
    this.#tls.emit('connection', connection)
  }

  #close(): void {
    void this.#listener?.server.then(server => server?.close())
    this.#listener = undefined
  }

  async #listen(address: string): Promise<Server | undefined> {
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE_MS }
    const server = createServer(options, socket => this.accept(socket))
    server.maxConnections = CONNECTIONS_MAX
    // Lets a server that was closed just now release the port.
    await Promise.resolve()
    for (const port of address === '' ? [] : [NODE_PORT, 0]) {
      const listens = await new Promise<boolean>(resolve =>
        server.on('error', () => resolve(false)).listen(port, address, () => resolve(true)),
      )
      if (listens) return server
    }
    return undefined
  }
}

/**
 * Claims an offer by a TLS handshake over a connection to the offering node.
 * @param handshakeSignal aborts the handshake
 * @param connectionSignal closes the connection at any time
 */
export async function claimOffer(
  socket: Duplex,
  { id, key }: PortKey,
  handshakeSignal: AbortSignal,
  connectionSignal: AbortSignal,
): Promise<Duplex> {
  const connection = connectTls({
    ...TLS,
    socket: socket.on('error', () => undefined),
    pskCallback: () => ({ identity: id, psk: Buffer.from(key) }),
    // Called only if the peer offers a certificate in place of the key.
    checkServerIdentity: () => new Error('the peer does not know the key of the transfer'),
  })
  const close = (): void => void connection.destroy()
  connectionSignal.addEventListener('abort', close, { once: true })
  connection.once('close', () => {
    connectionSignal.removeEventListener('abort', close)
    socket.destroy()
  })
  try {
    await abortable(
      new Promise((resolve, reject) => connection.once('secureConnect', resolve).on('error', reject)),
      handshakeSignal,
    )
    return connection
  } catch (error) {
    close()
    throw error
  }
}
