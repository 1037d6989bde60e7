/** What both ends of a tunnel share. A tunnel is HTTP/2 over one connection, with a CONNECT for each TCP connection. */
import type { Http2Session, Http2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { Clock } from '../../base/clock.ts'

export const TUNNEL_CONNECTIONS_MAX = 1_000
/** The most that each end buffers for a connection whose reader is slow. */
const STREAM_WINDOW_BYTES = 256 * 1024
const SESSION_WINDOW_BYTES = 4 * 2 ** 20
const PING_INTERVAL_MS = 10_000
/** The connection is closed after this many consecutive pings during which no data at all has arrived. */
const MISSED_PINGS_MAX = 3

/** Has the reason of a refused CONNECT, percent-encoded. */
export const REASON_HEADER = 'shoal-reason'
export const SESSION_OPTIONS = {
  settings: { initialWindowSize: STREAM_WINDOW_BYTES, maxConcurrentStreams: TUNNEL_CONNECTIONS_MAX },
  // In MB. Node refuses new streams beyond it; the windows are the real bound.
  maxSessionMemory: 1_024,
}

/**
 * Wraps the connection so that writes complete immediately, until twice the session's window is buffered. Node's HTTP/2
 * does not read during an unfinished write, so two ends that both send a lot would otherwise deadlock.
 */
export function withBufferedWrites(connection: Duplex): Duplex {
  const link = new Duplex({
    read: () => void connection.resume(),
    write: (chunk: Buffer, _encoding, done) => {
      connection.write(chunk)
      if (connection.writableLength <= 2 * SESSION_WINDOW_BYTES) done()
      else connection.once('drain', done)
    },
    final: done => void connection.end(() => done()),
    destroy: (error, done) => {
      connection.destroy()
      done(error)
    },
  })
  connection.on('data', (chunk: Buffer) => link.push(chunk) || connection.pause())
  for (const event of ['end', 'close', 'error']) connection.on(event, () => link.destroy())
  return link
}

/** Widens the session's window, and ends the session with its connection or when its peer is silent. */
export function superviseSession(session: Http2Session, connection: Duplex, clock: Clock): void {
  let missed = 0
  const ping = (): void => {
    if (++missed > MISSED_PINGS_MAX) return void connection.destroy()
    if (!session.destroyed) session.ping(() => undefined)
    timer = clock.after(PING_INTERVAL_MS, ping)
  }
  let timer = clock.after(PING_INTERVAL_MS, ping)
  connection.on('data', () => (missed = 0))
  // Session errors are ignored here, because the session's streams get them too.
  session.on('error', () => undefined)
  session.once('close', () => {
    timer.cancel()
    connection.destroy()
  })
  session.once('remoteSettings', () => session.destroyed || session.setLocalWindowSize(SESSION_WINDOW_BYTES))
}

/** Copies data both ways. A half-close is passed on; a failure of either side resets the other. */
export function splice(socket: Socket, stream: Http2Stream): void {
  // Node emits 'end' for an aborted stream too, which must not look like a complete transfer.
  const isAborted = (): boolean => stream.rstCode > 0 || stream.session?.destroyed === true
  let hasStreamEndedCleanly = false
  const onStreamClose = (): void => {
    if (!hasStreamEndedCleanly) reset(socket)
    // The peer accepts no more data.
    else if (!socket.readableEnded) socket.destroySoon()
  }
  const onSocketClose = (): void => {
    if (!socket.readableEnded || !hasStreamEndedCleanly) stream.destroy(new Error('the connection was reset'))
  }
  socket.on('error', () => undefined).once('close', onSocketClose)
  stream.on('error', () => undefined).once('close', onStreamClose)
  if (stream.destroyed) return reset(socket)
  if (socket.destroyed) return onSocketClose()
  stream.once('end', () => {
    hasStreamEndedCleanly = !isAborted()
    if (hasStreamEndedCleanly) socket.end()
    else reset(socket)
  })
  socket.setNoDelay(true).pipe(stream)
  stream.pipe(socket, { end: false })
}

export function reset(socket: Socket): void {
  // The kernel refuses a reset while the socket is shutting down its write side.
  if (socket.destroyed || socket.writableEnded) socket.destroy()
  else socket.resetAndDestroy()
}
