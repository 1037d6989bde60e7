import { createSocket } from 'node:dgram'
import { promises as dns } from 'node:dns'
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { messageOf, type ShoalError } from '../../../src/base/errors.ts'
import { sendFailed } from './datagram-sink.ts'
import type { LogMessage, LogSink } from './log-sink.ts'

const CONNECT_TIMEOUT_MS = 10_000

export type LogServerAddress =
  | { readonly kind: 'unix'; readonly path: string }
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'tls'; readonly host: string; readonly port: number; readonly options: ConnectionOptions }

/** A stream connection to a log server. After a failure every write fails. */
export class LogConnection implements AsyncDisposable {
  readonly #socket: Socket
  #failure: ShoalError | undefined

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.on('error', error => {
      this.#failure ??= sendFailed(error.message)
    })
    socket.on('close', () => {
      this.#failure ??= sendFailed('the log server closed the connection')
    })
  }

  /** @throws `log-send-failed` (unavailable) */
  static async open(address: LogServerAddress): Promise<LogConnection> {
    return new LogConnection(await connected(address))
  }

  /** Data from the server. Must be read even if the server never sends any, or its disconnect goes unnoticed. */
  get answers(): AsyncIterable<Buffer> {
    return this.#socket
  }
  ignoreAnswers(): void {
    this.#socket.resume()
  }

  /** Resolves when the kernel has accepted the bytes. @throws `log-send-failed` (unavailable) */
  write(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure)
        return
      }
      this.#socket.write(bytes, error => {
        if (error) reject(this.#failure ?? sendFailed(error.message))
        else resolve()
      })
    })
  }

  /** Closes the connection at once and drops unsent data. */
  abort(reason: string): void {
    this.#failure ??= sendFailed(reason)
    this.#socket.destroy()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return new Promise(resolve => {
      if (this.#socket.destroyed) {
        resolve()
        return
      }
      this.#socket.once('close', () => resolve())
      this.#socket.destroySoon()
    })
  }
}

function connected(address: LogServerAddress): Promise<Socket> {
  const place = address.kind === 'unix' ? `unix ${address.path}` : `tcp ${address.host}:${address.port}`
  return new Promise((resolve, reject) => {
    const socket = open(address)
    const fail = (reason: string): void => {
      socket.destroy()
      reject(sendFailed(`dial ${place}: ${reason}`))
    }
    socket.setTimeout(CONNECT_TIMEOUT_MS, () => fail('i/o timeout'))
    socket.on('error', error =>
      fail((error as NodeJS.ErrnoException).code === 'ECONNREFUSED' ? 'connect: connection refused' : error.message),
    )
    socket.once(address.kind === 'tls' ? 'secureConnect' : 'connect', () => {
      socket.setTimeout(0)
      resolve(socket)
    })
  })
}

function open(address: LogServerAddress): Socket {
  if (address.kind === 'unix') return connect(address.path)
  const { host, port } = address
  if (address.kind === 'tcp') return connect({ host, port })
  // TLS server names must not be IP addresses.
  return connectTls({ host, port, servername: /^[\d.:]+$/.test(host) ? '' : host, ...address.options })
}

/** A sink that writes each message in `format`. Skips messages for which that returns undefined. */
export function connectionSink(
  connection: LogConnection,
  format: (message: LogMessage) => Uint8Array | undefined,
): LogSink {
  connection.ignoreAnswers()
  return {
    async send(message) {
      const bytes = format(message)
      if (bytes !== undefined) await connection.write(bytes)
    },
    [Symbol.asyncDispose]: () => connection[Symbol.asyncDispose](),
  }
}

/**
 * Sends each message as the datagrams that `format` returns. Delivery is not confirmed.
 * @throws `log-send-failed` (unavailable) when the host's name does not resolve
 */
export async function openUdp(
  { host, port }: { readonly host: string; readonly port: number },
  format: (message: LogMessage) => readonly Buffer[],
): Promise<LogSink> {
  const target = await dns.lookup(host).catch((error: unknown) => {
    throw sendFailed(`dial udp: lookup ${host}: ${messageOf(error)}`)
  })
  const socket = createSocket(target.family === 6 ? 'udp6' : 'udp4')
  socket.on('error', () => undefined)
  socket.unref()
  const sendOne = (datagram: Buffer): Promise<void> =>
    new Promise((resolve, reject) => {
      socket.send(datagram, port, target.address, error => {
        // A closed port causes an ICMP error, which senders of datagrams ignore.
        if (error === null || (error as NodeJS.ErrnoException).code === 'ECONNREFUSED') resolve()
        else reject(sendFailed(`write udp ${host}:${port}: ${error.message}`))
      })
    })
  return {
    async send(message) {
      for (const datagram of format(message)) await sendOne(datagram)
    },
    [Symbol.asyncDispose]: () =>
      new Promise(resolve => {
        socket.close(() => resolve())
      }),
  }
}
