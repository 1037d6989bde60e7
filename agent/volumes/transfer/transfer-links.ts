import { connect, createServer, isIPv6, type AddressInfo, type Server } from 'node:net'
import type { Duplex } from 'node:stream'
import { connect as connectTls, createServer as createTlsServer, type TLSSocket } from 'node:tls'
import type { VolumeTransfer } from '../../../src/api/swarm/objects.ts'
import { abortable } from '../../../src/base/abort.ts'
import { delayAfter } from '../../../src/base/backoff.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { afterRunning } from '../../../src/base/patient-timer.ts'
import type { VolumeHost } from '../volume-host.ts'
import { transferFailed } from './source.ts'

/** Docker Swarm's port for traffic between all nodes, which firewalls of swarms already have open. */
const PORT = 7946
const DIRECT_TIMEOUT_MS = 3_000
const TUNNEL_TIMEOUT_MS = 30_000
const TUNNEL_BACKOFF = { baseMs: 500, maxMs: 4_000 }
/** Keepalive delay: the receiver must notice a source that has vanished. */
const KEEPALIVE_MS = 5_000
const CONNECTIONS_MAX = 256
/** The transfer's key authenticates both ends, so no certificate is involved. */
const TLS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const

type LinkHost = Pick<VolumeHost, 'leader' | 'dataAddress' | 'clock' | 'logger'>

interface Offer {
  readonly key: string
  readonly serve: (connection: Duplex) => void
}

/** Accepts the connections of receivers. The port is open only while a transfer runs. */
export class TransferListener {
  readonly #host: LinkHost
  readonly #offers = new Map<string, Offer>()
  readonly #claimed = new WeakMap<TLSSocket, Offer>()
  readonly #tls = createTlsServer({
    ...TLS,
    handshakeTimeout: TUNNEL_TIMEOUT_MS,
    pskCallback: (socket, identity) => {
      const offer = this.#offers.get(identity)
      if (offer !== undefined) this.#claimed.set(socket, offer)
      return offer === undefined ? null : Buffer.from(offer.key)
    },
  })
  #port: Promise<{ readonly server: Server; readonly endpoint: string }> | undefined

  constructor(host: LinkHost) {
    this.#host = host
    this.#tls.on('tlsClientError', (_, socket) => socket.destroy())
    this.#tls.on('secureConnection', socket => {
      const offer = this.#claimed.get(socket.on('error', () => socket.destroy()))
      if (offer === undefined) socket.destroy()
      else offer.serve(socket)
    })
  }

  /**
   * Serves the transfer's receiver, directly and through the leader, until the signal aborts.
   * @param onReady gets the address of the port; '' if none could be opened
   */
  async offer(
    { id, key }: VolumeTransfer,
    serve: (connection: Duplex) => void,
    onReady: (endpoint: string) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { leader, clock, logger } = this.#host
    const open = new Set<Duplex>()
    const track = (connection: Duplex): Duplex => {
      open.add(connection)
      return connection.once('close', () => open.delete(connection))
    }
    this.#offers.set(id, { key, serve: connection => serve(track(connection)) })
    const port = (this.#port ??= this.#listen())
    try {
      await onReady((await port).endpoint)
      for (let failures = 0; ;) {
        try {
          this.#tls.emit('connection', track(await leader.tunnel(id, signal)))
          failures = 0
        } catch (err) {
          signal.throwIfAborted()
          logger.debug('no tunnel for a transfer', { err })
          await clock.sleep(delayAfter(++failures, TUNNEL_BACKOFF), signal)
        }
      }
    } finally {
      this.#offers.delete(id)
      for (const connection of open) connection.destroy()
      if (this.#offers.size === 0) this.#port = undefined
      if (this.#port !== port) (await port).server.close()
    }
  }

  async #listen(): Promise<{ readonly server: Server; readonly endpoint: string }> {
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE_MS }
    const server = createServer(options, socket => this.#tls.emit('connection', socket))
    server.maxConnections = CONNECTIONS_MAX
    const address = this.#host.dataAddress()
    for (const port of address === '' ? [] : [PORT, 0]) {
      const listens = await new Promise<boolean>(resolve =>
        server.once('error', () => resolve(false)).listen(port, address, () => resolve(true)),
      )
      if (listens)
        return {
          server,
          endpoint: `${isIPv6(address) ? `[${address}]` : address}:${(server.address() as AddressInfo).port}`,
        }
    }
    return { server, endpoint: '' }
  }
}

/** Connects to the source of a transfer: directly if the first attempt succeeds, else through the leader. */
export function sourceDialer(host: LinkHost, transfer: VolumeTransfer, signal: AbortSignal): () => Promise<Duplex> {
  const { clock, leader, logger } = host
  const endpoint = transfer.endpoint ?? ''
  const within = async (limitMs: number, open: (signal: AbortSignal) => Promise<Duplex>): Promise<Duplex> => {
    const limit = new AbortController()
    const timer = afterRunning(clock, limitMs, () => limit.abort(new Error(`no answer within ${limitMs / 1000} s`)))
    const ends = AbortSignal.any([signal, limit.signal])
    try {
      return await secure(await open(ends), transfer, ends, signal)
    } finally {
      timer.cancel()
    }
  }
  const at = endpoint.lastIndexOf(':')
  const direct = (limitMs: number): Promise<Duplex> =>
    within(limitMs, async () =>
      connect({ host: endpoint.slice(0, at).replace(/^\[|\]$/g, ''), port: Number(endpoint.slice(at + 1)) })
        .setNoDelay()
        .setKeepAlive(true, KEEPALIVE_MS),
    )
  let isDirect: Promise<boolean> | undefined
  return async () => {
    isDirect ??= (endpoint === '' ? Promise.reject(new Error('it has no port')) : direct(DIRECT_TIMEOUT_MS)).then(
      probe => probe.destroy().destroyed,
      (error: unknown) => {
        logger.info('a volume is copied through the leader, which is slower', {
          source: endpoint,
          why: messageOf(error),
        })
        return false
      },
    )
    const connecting = (await isDirect)
      ? direct(TUNNEL_TIMEOUT_MS)
      : within(TUNNEL_TIMEOUT_MS, ends => leader.tunnel(transfer.id, ends))
    return connecting.catch((cause: unknown) => {
      throw transferFailed(`cannot connect to the source: ${messageOf(cause)}`, cause)
    })
  }
}

/** @param life ends the connection later on */
async function secure(
  socket: Duplex,
  { id, key }: VolumeTransfer,
  ends: AbortSignal,
  life: AbortSignal,
): Promise<Duplex> {
  const connection = connectTls({
    ...TLS,
    socket: socket.on('error', () => undefined),
    pskCallback: () => ({ identity: id, psk: Buffer.from(key) }),
    // Called only if the peer offers a certificate in place of the key.
    checkServerIdentity: () => new Error('the peer does not know the key of the transfer'),
  })
  const close = (): void => void connection.destroy()
  life.addEventListener('abort', close, { once: true })
  connection.once('close', () => {
    life.removeEventListener('abort', close)
    socket.destroy()
  })
  try {
    await abortable(
      new Promise((resolve, reject) => connection.once('secureConnect', resolve).on('error', reject)),
      ends,
    )
    return connection
  } catch (error) {
    close()
    throw error
  }
}
