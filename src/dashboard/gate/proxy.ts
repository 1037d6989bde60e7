import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { VIA_HEADER } from '../../api/dashboard/access.ts'
import type { ApiClient } from '../../client/api-client.ts'
import type { Pass } from './gate.ts'

/** Hop-by-hop headers (RFC 9110, 7.6.1), and Host, which names the gate. */
const NOT_FORWARDED = /^(connection|keep-alive|proxy-.*|te|trailer|upgrade|expect|host)$/
/**
 * Response headers that are dropped: hop-by-hop ones, and those with which the daemon could set cookies for the gate's
 * address or allow other origins.
 */
const NOT_RETURNED = /^(connection|keep-alive|transfer-encoding|set-cookie|access-control-.*)$/

/** Passes requests and WebSockets to the daemon of an API client, with their paths unchanged. */
export function proxyTo(api: ApiClient): Pass {
  return async (incoming, response) => {
    const isWebSocket = incoming.headers.upgrade?.toLowerCase() === 'websocket'
    const { 'sec-websocket-protocol': protocol, ...headers } = without(incoming.headers, NOT_FORWARDED)
    const { outgoing, explain } = await api.open(incoming.method ?? 'GET', incoming.url ?? '/', {
      ...headers,
      [VIA_HEADER]: 'dashboard',
      ...(isWebSocket ? { connection: 'Upgrade', upgrade: 'websocket' } : {}),
    })
    await new Promise<void>((resolve, reject) => {
      outgoing.on('error', error => reject(explain(error)))
      outgoing.once('response', upstream => {
        relayResponse(upstream, response)
        resolve()
      })
      outgoing.once('upgrade', (upstream, daemon: Duplex, head: Buffer) => {
        if (head.length > 0) daemon.unshift(head)
        const chosen = protocol === undefined ? {} : { 'sec-websocket-protocol': protocol }
        joinSockets(incoming, daemon, { ...without(upstream.headers, NOT_RETURNED), connection: 'Upgrade', ...chosen })
        resolve()
      })
      response.once('close', () => {
        if (!response.writableFinished) outgoing.destroy()
      })
      if (incoming.socket.destroyed) outgoing.destroy()
      else incoming.pipe(outgoing)
    })
  }
}

function relayResponse(upstream: IncomingMessage, response: ServerResponse): void {
  // The gate's security headers win.
  for (const [name, value] of Object.entries(without(upstream.headers, NOT_RETURNED)))
    if (value !== undefined && !response.hasHeader(name)) response.setHeader(name, value)
  response.writeHead(upstream.statusCode ?? 502).flushHeaders()
  upstream.on('error', () => response.destroy())
  upstream.pipe(response)
}

function joinSockets({ socket: browser }: IncomingMessage, daemon: Duplex, headers: IncomingHttpHeaders): void {
  daemon.on('error', () => browser.destroy())
  if (browser.destroyed) return void daemon.destroy()
  // Detaches the HTTP parser, which reads through these listeners (D-026).
  browser.removeAllListeners('data').removeAllListeners('end').setTimeout(0).setNoDelay(true)
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`)
  browser.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`)
  browser.on('close', () => daemon.destroy())
  daemon.on('close', () => browser.destroySoon())
  browser.pipe(daemon).pipe(browser)
}

function without(headers: IncomingHttpHeaders, names: RegExp): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !names.test(name)))
}
