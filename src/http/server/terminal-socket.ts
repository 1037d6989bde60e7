import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { createWebSocketStream, WebSocket, WebSocketServer } from 'ws'
import { SOCKET_PROTOCOL } from '../../api/dashboard/access.ts'
import type { Clock } from '../../base/clock.ts'
import { takeSocket } from './hijack.ts'

const MESSAGE_BYTES_MAX = 1024 * 1024
/** Keepalive interval: proxies drop idle connections, and only a write detects that a paused one has closed. */
const PING_MS = 15_000
/** Text messages are read and written as strings, binary ones as Buffers. */
const AS_MESSAGES = { readableObjectMode: true, readableHighWaterMark: 4, decodeStrings: false }

/** Upgrades a connection to a WebSocket, and hands it to `take` as a stream of messages with back-pressure. */
export function acceptTerminalSocket(incoming: IncomingMessage, take: (messages: Duplex) => void, clock: Clock): void {
  const socket = takeSocket(incoming)
  if (socket.destroyed) return
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: MESSAGE_BYTES_MAX,
    handleProtocols: offered => offered.has(SOCKET_PROTOCOL) && SOCKET_PROTOCOL,
  })
  server.handleUpgrade(incoming, socket, Buffer.alloc(0), client => {
    const messages = createWebSocketStream(client, AS_MESSAGES)
    const ping = (): void => {
      client.ping()
      timer = clock.after(PING_MS, ping)
    }
    let timer = clock.after(PING_MS, ping)
    messages.on('error', () => socket.destroy())
    client.once('close', () => {
      timer.cancel()
      messages.destroy()
    })
    take(messages)
  })
}

/** Opens a WebSocket over a connection to another node. Resolves with its messages, or with the node's refusal. */
export async function openTerminalSocket(
  connection: Duplex,
  path: string,
): Promise<{ readonly messages: Duplex } | { readonly refusal: IncomingMessage }> {
  return new Promise((resolve, reject) => {
    const client = new WebSocket(`ws://node${path}`, {
      createConnection: (() => connection) as never,
      maxPayload: MESSAGE_BYTES_MAX,
      perMessageDeflate: false,
    })
    const messages = createWebSocketStream(client, AS_MESSAGES)
    messages.on('error', reject)
    client.once('open', () => resolve({ messages }))
    client.once('unexpected-response', (_request, refusal) => resolve({ refusal }))
  })
}
