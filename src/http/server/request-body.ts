import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import type { Clock } from '../../base/clock.ts'
import type { BodyLender } from '../../base/descriptors.ts'
import { lendBody, type Lendable } from './lend-body.ts'

/** Time limit for a client that keeps sending after the response. */
const LINGER_MS = 30_000

/**
 * The request's body as a separate stream. Destroying it keeps the connection open, so that the client can read the
 * response. (Destroying the request itself would reset the connection, and lose an unread response.)
 */
export function requestBody(incoming: IncomingMessage, lendable?: Lendable): Readable {
  const body = new Readable({
    read: () => {
      incoming.resume()
    },
    destroy: (error, callback) => {
      incoming.off('data', onData)
      if (!incoming.destroyed) incoming.resume()
      callback(error)
    },
  })
  // A handler that never reads its body has no error listener; without this one, a disconnect would crash the process.
  body.on('error', () => undefined)
  const onData = (chunk: Buffer): void => {
    if (!body.push(chunk)) incoming.pause()
  }
  incoming.on('data', onData)
  incoming.pause()
  incoming.on('end', () => {
    if (!body.destroyed) body.push(null)
  })
  incoming.on('error', error => body.destroy(error))
  incoming.on('close', () => {
    if (!incoming.complete && !body.destroyed) body.destroy(new Error('the client closed the connection'))
  })
  if (lendable === undefined) return body
  return Object.assign(body, { lend: () => lendBody(incoming, body, lendable) } satisfies BodyLender)
}

/** Reads and drops the rest of a request after its response, up to a time limit. */
export function drainRest(incoming: IncomingMessage, response: ServerResponse, clock: Clock): void {
  response.once('finish', () => {
    // An upgraded connection is a request without an end, whose response never finishes.
    if (incoming.complete || incoming.destroyed) return
    incoming.resume()
    const { socket } = incoming
    const timer = clock.after(LINGER_MS, () => {
      if (!incoming.complete) socket.destroy()
    })
    // Listens on the socket: an answered request gets no event when its connection closes.
    socket.once('close', () => timer.cancel())
    incoming.once('end', () => timer.cancel())
  })
}
