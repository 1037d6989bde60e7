import { createServer, type IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { missingInternals } from '../../base/node-internals.ts'
import { lendOutput, pipeInput } from './lend-socket.ts'
import type { Reply } from './reply.ts'

/** Timeout for a client to read the rest and close, after the process's output has ended. */
const LINGER_MS = 30_000

/** Looks for Node's private properties on a socket that never connects, and returns the names of the missing ones. */
export function probeNodeInternals(): readonly string[] {
  // Without `ca`, Node would load its root certificates.
  const socket = new TLSSocket(new Socket(), { ca: [] })
  createServer().emit('connection', socket)
  const missing = missingInternals(socket)
  socket.destroy()
  return missing
}

/** Detaches the connection from the HTTP parser. The next 'data' listener gets all further bytes. */
export function takeSocket(incoming: IncomingMessage): Socket {
  const { socket } = incoming
  // The parser reads through these listeners. Adding a new 'data' listener makes Node pass the bytes to JavaScript
  // again.
  socket.removeAllListeners('data')
  socket.removeAllListeners('end')
  socket.setTimeout(0)
  socket.setNoDelay(true)
  return socket
}

/**
 * Switches the connection to another protocol.
 * @throws `bad-header` for a request with a Content-Length: its bytes would be taken for the other protocol's
 */
export function upgrade(incoming: IncomingMessage, reply: Reply & { readonly kind: 'upgrade' }): void {
  const { protocol, take } = reply
  const { 'content-length': length = '0', 'transfer-encoding': encoding } = incoming.headers
  if (length !== '0')
    throw new ShoalError('invalid-argument', 'bad-header', `a request that switches to ${protocol} cannot have a body`)
  // dockerode sends an empty chunked body, whose end is no part of the other protocol.
  if (encoding !== undefined && !incoming.readableEnded)
    return afterBody(
      incoming,
      () => upgrade(incoming, reply),
      () => undefined,
    )
  const socket = takeSocket(incoming)
  if (socket.destroyed) return
  const head = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`
  // Node's HTTP/2 aborts the process when it takes over a connection with an unfinished write, as those of TLS are.
  if ('encrypted' in socket)
    socket.pause().write(head, () => {
      // Only the parser undoes its pause, on the next tick, and a new 'data' listener detaches it.
      socket.resume()
      process.nextTick(() => socket.destroyed || take(socket))
    })
  else {
    socket.write(head)
    take(socket)
  }
}

/**
 * Turns the connection into the stream of an attach or exec: 101 for clients that request an upgrade, else Docker's old
 * 200 without a length. A client that half-closes ends the process's input, and still receives its output.
 */
export function hijack(incoming: IncomingMessage, reply: Reply & { readonly kind: 'hijack' }, clock: Clock): void {
  const isUpgrade = incoming.headers.upgrade !== undefined
  if (isUpgrade && !incoming.complete && incoming.headers['content-length'] !== undefined)
    return afterBody(
      incoming,
      () => hijack(incoming, reply, clock),
      () => abandon(reply.stream),
    )
  // Some clients send input as a chunked request body instead of raw bytes after it.
  const isBodyOpen = !incoming.complete
  const socket = isBodyOpen ? incoming.socket : takeSocket(incoming)
  if (socket.destroyed) return abandon(reply.stream)
  socket.write(
    isUpgrade
      ? `HTTP/1.1 101 UPGRADED\r\nContent-Type: ${reply.contentType}\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n`
      : 'HTTP/1.1 200 OK\r\nContent-Type: application/vnd.docker.raw-stream\r\n\r\n',
  )
  const input = isBodyOpen ? incoming : socket
  if (reply.input) pipeInput(input, reply.stream)
  else input.resume()
  joinOutput(reply.stream, socket, clock)
}

/** Drops a request body before the upgrade. It is not input: dockerode repeats its query there. */
function afterBody(incoming: IncomingMessage, go: () => void, giveUp: () => void): void {
  incoming.removeAllListeners('data')
  incoming.once('end', go)
  incoming.once('close', () => {
    if (!incoming.complete) giveUp()
  })
  incoming.resume()
}

/** Closes a stream whose client disconnected before it began, and ignores its errors. */
export function abandon(stream: Duplex): void {
  stream.on('error', () => stream.destroy())
  stream.destroy()
}

/** Connects stream and socket; the end of either closes both. */
function joinOutput(stream: Duplex, socket: Socket, clock: Clock): void {
  const detach = (): void => {
    stream.destroy()
  }
  stream.pipe(socket)
  lendOutput(stream, socket, clock)
  stream.on('error', () => socket.destroy())
  stream.on('close', () => {
    if (!socket.writableEnded) socket.end()
  })
  socket.on('error', detach)
  socket.on('close', detach)
  // Closing at once would reset the connection while input is in flight, and the client would lose output.
  socket.on('finish', () => {
    const timer = clock.after(LINGER_MS, () => socket.destroy())
    socket.on('close', () => timer.cancel())
    socket.unpipe(stream)
    socket.resume()
    if (socket.readableEnded) socket.destroy()
    else socket.once('end', () => socket.destroy())
  })
}
