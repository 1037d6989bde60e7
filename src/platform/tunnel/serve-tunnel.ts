import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Clock } from '../../base/clock.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { withBufferedWrites, REASON_HEADER, SESSION_OPTIONS, splice, superviseSession } from './tunnel-link.ts'

/** Opens a connection that can be half-closed. */
export type ConnectTo = (port: number) => Promise<Socket>

/** Serves a tunnel until its connection ends. Its client chooses ports, never hosts. */
export function serveTunnel(connection: Duplex, connect: ConnectTo, clock: Clock): void {
  const server = createServer(SESSION_OPTIONS)
  server.on('session', session => superviseSession(session, connection, clock))
  server.on('stream', (stream, headers) => {
    stream.on('error', () => undefined)
    void answer(stream, headers, connect)
  })
  server.emit('connection', withBufferedWrites(connection))
}

async function answer(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, connect: ConnectTo): Promise<void> {
  const isStreamOpen = (): boolean => !stream.destroyed && !stream.closed
  try {
    const socket = await connect(portOf(headers))
    if (!isStreamOpen()) return void socket.destroy()
    stream.respond({ ':status': 200 })
    splice(socket, stream)
  } catch (error) {
    if (isStreamOpen())
      stream.respond({ ':status': 502, [REASON_HEADER]: encodeURIComponent(messageOf(error)) }, { endStream: true })
  }
}

function portOf(headers: IncomingHttpHeaders): number {
  const port = Number(/^localhost:(\d{1,5})$/.exec(headers[':authority'] ?? '')?.[1])
  if (headers[':method'] === 'CONNECT' && port >= 1 && port <= 65_535) return port
  throw new ShoalError('invalid-argument', 'bad-parameter', 'a tunnel takes only CONNECT localhost:PORT')
}
