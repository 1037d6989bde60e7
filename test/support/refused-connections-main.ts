/**
 * Makes connections that a lab's host refuses, and prints how many reached the port. Its argument is
 * a `RefusedLoad` as JSON.
 */
import { readFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import { connect as connectTls, createSecureContext, type ConnectionOptions, type SecureContext } from 'node:tls'
import { RAFT_MESSAGES } from '../../manager/raft/peer-stream.ts'
import { DISPATCHER_RPC } from '../../src/api/generated/methods.ts'
import { frameOf } from '../../src/platform/rpc/frames.ts'
import { MESSAGE_PROTOCOL } from '../../src/platform/rpc/message-protocol.ts'

export interface RefusedSort {
  /** `nothing` only connects; `http` and `https` ask for an unknown page without credentials. */
  readonly sends: 'nothing' | 'garbage' | 'http' | 'https' | 'grpc' | 'raft' | 'wrong-key'
  /** A file with the client's certificate and key. */
  readonly pair?: string
}

export interface RefusedLoad {
  readonly port: number
  readonly count: number
  /** Used in turn. */
  readonly sorts: readonly RefusedSort[]
}

const HOST = '10.99.0.1'
const AT_ONCE = 8
const SILENCE_MS = 30_000
const REQUEST = 'GET /shoal/audit HTTP/1.1\r\nHost: 10.99.0.1\r\nConnection: close\r\n\r\n'
const { port, count, sorts } = JSON.parse(process.argv[2] ?? '') as RefusedLoad

const contexts = sorts.map(({ pair }): SecureContext => {
  const pem = pair === undefined ? undefined : readFileSync(pair, 'utf8')
  return createSecureContext({ cert: pem, key: pem })
})

function speak(socket: Socket, { sends }: RefusedSort, secureContext: SecureContext | undefined): Socket {
  const secure = (options: ConnectionOptions = {}): Socket =>
    connectTls({ socket, secureContext, rejectUnauthorized: false, ...options })
  const ask = (connection: Socket, request: string | Uint8Array): Socket => {
    connection.write(request)
    return connection.on('data', () => connection.destroy())
  }
  switch (sends) {
    case 'nothing':
      return socket.destroy()
    case 'garbage':
      return ask(socket, '\u0001not a protocol\u0000\r\n\r\n')
    case 'http':
      return ask(socket, REQUEST)
    case 'https':
      return ask(secure(), REQUEST)
    case 'raft':
      return ask(secure({ ALPNProtocols: [MESSAGE_PROTOCOL] }), frameOf(Buffer.from(RAFT_MESSAGES)))
    case 'wrong-key':
      return ask(secure({ pskCallback: () => ({ identity: 'other', psk: Buffer.alloc(32) }) }), REQUEST)
    case 'grpc':
      return call(secure({ ALPNProtocols: ['h2'] }))
  }
}

function call(connection: Socket): Socket {
  const session = connectHttp2('https://manager', { createConnection: () => connection })
  const end = (): void => {
    session.destroy()
    connection.destroy()
  }
  const headers = { ':method': 'POST', ':path': `/${DISPATCHER_RPC.session.path}`, 'content-type': 'application/grpc' }
  session.on('error', end).request(headers).on('error', end).on('close', end).resume().end(Buffer.alloc(5))
  return connection
}

/** @returns whether the port took the connection, and it ended without a timeout */
async function attempt(at: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ host: HOST, port, noDelay: true })
    const timer = setTimeout(() => end(false), SILENCE_MS)
    const end = (isRefused: boolean): void => {
      clearTimeout(timer)
      socket.destroy()
      resolve(isRefused)
    }
    let isConnected = false
    socket.on('error', () => end(isConnected))
    socket.once('connect', () => {
      isConnected = true
      speak(socket, sorts[at] ?? { sends: 'nothing' }, contexts[at])
        .on('error', () => end(true))
        .on('close', () => end(true))
    })
  })
}

let [begun, refused] = [0, 0]
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    while (begun < count && (await attempt(begun++ % sorts.length))) refused++
  }),
)
process.stdout.write(String(refused))
