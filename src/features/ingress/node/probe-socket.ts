import type { Socket } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import { abortable } from '../../../base/async/abort.ts'
import { parseIp } from '../../../base/ip-address.ts'

/** Begins a TCP connection in the proxy's network namespace. */
export type OpenSocket = (address: string, port: number) => Socket

/** Waits for a connection, which lasts until it is closed or the signal aborts. */
export async function waitForConnect(socket: Socket, signal: AbortSignal): Promise<Socket> {
  const opened = new Promise<Socket>((resolve, reject) => {
    // A socket created from a file descriptor emits no 'connect' event, but a write waits for the connection.
    socket.on('error', reject).write('', error => (error ? reject(error) : resolve(socket)))
  })
  return awaitOpenAndCloseOnAbort(socket, opened, signal)
}

/** Performs the TLS handshake. Accepts any certificate, so that the caller can inspect it. */
export async function startTls(
  socket: Socket,
  host: string,
  protocols: readonly string[],
  signal: AbortSignal,
  ca?: string,
): Promise<TLSSocket> {
  const name = host.startsWith('[') || parseIp(host) !== undefined ? { host } : { servername: host }
  const secure = connect({ socket, ca, ...name, ALPNProtocols: [...protocols], rejectUnauthorized: false })
  const opened = new Promise<TLSSocket>((resolve, reject) => {
    secure.on('error', reject).once('secureConnect', () => resolve(secure))
  })
  return awaitOpenAndCloseOnAbort(secure, opened, signal)
}

/**
 * Waits for `opened`, and closes the socket when the signal aborts. Both are deferred to a later turn of the event
 * loop: Node crashes if a TLS socket is destroyed inside OpenSSL's handshake callback, where promises would resume.
 */
async function awaitOpenAndCloseOnAbort<T>(socket: Socket, opened: Promise<T>, signal: AbortSignal): Promise<T> {
  const close = (): void => void setImmediate(() => socket.destroy())
  if (signal.aborted) close()
  signal.addEventListener('abort', close, { once: true })
  socket.once('close', () => signal.removeEventListener('abort', close))
  const settled = opened.finally(() => new Promise(resolve => setImmediate(resolve)))
  // Avoid an unhandled rejection if connecting fails after the abort.
  settled.catch(() => undefined)
  return abortable(settled, signal)
}
