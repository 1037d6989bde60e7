import type { IncomingMessage } from 'node:http'
import { WebSocketServer, type WebSocket } from 'ws'
import { takeSocket } from './hijack.ts'

/** Close codes of RFC 6455 and its IANA registry. */
export const CLOSE_POLICY = 1008
export const CLOSE_INTERNAL_ERROR = 1011
export const CLOSE_TRY_LATER = 1013
/** A close frame has room for 123 bytes of reason. */
const REASON_BYTES_MAX = 123
/**
 * Maximum pending writes; one more terminates the connection. Callers await send(), so only a client that sends, for
 * example pings, without reading reaches the limit.
 */
const UNSENT_MAX = 16
/** TCP keepalive: finds a client that has vanished while there was nothing to send. */
const KEEPALIVE_MS = 30_000

/** A WebSocket that carries whole messages. */
export interface MessageSocket {
  /** Aborted when either side closes the socket. */
  readonly closed: AbortSignal
  onMessage(listener: (data: string | Uint8Array) => void): void
  /** Resolves when the kernel has the message, or the socket is closed. */
  send(data: string | Uint8Array): Promise<void>
  close(code: number, reason: string): void
}

export interface MessageService {
  /** The subprotocol to answer with, if the client offers it. */
  readonly protocol: string
  /** A longer message from the client closes the socket with code 1009. */
  readonly messageBytesMax: number
  readonly serve: (socket: MessageSocket) => void
}

/** Completes the handshake, or refuses an invalid one. */
export function serveMessages(incoming: IncomingMessage, { protocol, messageBytesMax, serve }: MessageService): void {
  const socket = takeSocket(incoming)
  if (socket.destroyed) return
  socket.setKeepAlive(true, KEEPALIVE_MS)
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    autoPong: false,
    maxPayload: messageBytesMax,
    handleProtocols: offered => offered.has(protocol) && protocol,
  })
  server.handleUpgrade(incoming, socket, Buffer.alloc(0), client => serve(messageSocket(client)))
}

function messageSocket(client: WebSocket): MessageSocket {
  const end = new AbortController()
  const unsent = new Set<() => void>()
  const finish = (): void => {
    end.abort()
    for (const done of unsent) done()
  }
  const write = async (start: (done: () => void) => void): Promise<void> => {
    if (unsent.size >= UNSENT_MAX) client.terminate()
    if (end.signal.aborted || client.readyState !== client.OPEN) return
    await new Promise<void>(resolve => {
      const done = (): void => {
        unsent.delete(done)
        resolve()
      }
      unsent.add(done)
      start(done)
    })
  }
  client.on('close', finish)
  // ws closes the connection itself after a protocol error.
  client.on('error', finish)
  client.on('ping', data => void write(done => client.pong(data, false, done)))
  return {
    closed: end.signal,
    onMessage: listener =>
      client.on('message', (data: Buffer, isBinary) => {
        if (!end.signal.aborted) listener(isBinary ? data : data.toString())
      }),
    send: async data => write(done => client.send(data, done)),
    close: (code, reason) => {
      const bytes = new Uint8Array(REASON_BYTES_MAX)
      client.close(code, Buffer.from(bytes.subarray(0, new TextEncoder().encodeInto(reason, bytes).written)))
      finish()
    },
  }
}
