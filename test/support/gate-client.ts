/** What a browser sends to the dashboard's gate, with plain clients. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { request, type IncomingHttpHeaders } from 'node:http'
import { request as secureRequest, type RequestOptions } from 'node:https'
import { join } from 'node:path'
import { WebSocket, type ClientOptions } from 'ws'
import { KEY_PROTOCOL_PREFIX, SOCKET_PROTOCOL, type Session } from '../../src/api/dashboard/access.ts'

export interface GateAnswer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly bytes: Buffer
  readonly text: string
}

export interface GateCall extends RequestOptions {
  readonly key?: string
  /** JSON, unless it is a text. */
  readonly body?: unknown
}

/** @param link any URL of the server @param path sent as it is */
export async function ask(link: string, path: string, { key, body, ...options }: GateCall = {}): Promise<GateAnswer> {
  const headers = {
    ...(key === undefined ? {} : { authorization: `Bearer ${key}` }),
    ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    ...(options.headers as IncomingHttpHeaders | undefined),
  }
  const send = link.startsWith('https:') ? secureRequest : request
  return new Promise((resolve, reject) => {
    const all = { method: body === undefined ? 'GET' : 'POST', agent: false, ...options, path, headers }
    const outgoing = send(new URL(link).origin, all, response => {
      response.toArray().then(chunks => {
        const bytes = Buffer.concat(chunks as Buffer[])
        resolve({ status: response.statusCode ?? 0, headers: response.headers, bytes, text: bytes.toString() })
      }, reject)
    })
    outgoing.on('error', reject)
    outgoing.end(body === undefined || typeof body === 'string' ? body : JSON.stringify(body))
  })
}

export async function offerLink(link: string, options: GateCall = {}): Promise<GateAnswer> {
  return ask(link, '/shoal/session', { ...options, body: { Token: new URL(link).hash.slice(1) } })
}

export async function signIn(link: string, options: GateCall = {}): Promise<Session> {
  const { status, text } = await offerLink(link, options)
  if (status !== 200) throw new Error(`the link was refused with ${status}: ${text}`)
  return JSON.parse(text) as Session
}

/** Rejects with the status if the handshake is refused. */
export async function openSocket(
  link: string,
  path: string,
  { key, ...options }: ClientOptions & { readonly key?: string },
): Promise<WebSocket> {
  const { origin } = new URL(link)
  // The key first: a server that echoes the first subprotocol would return it.
  const protocols = [...(key === undefined ? [] : [`${KEY_PROTOCOL_PREFIX}${key}`]), SOCKET_PROTOCOL]
  const socket = new WebSocket(`${origin.replace('http', 'ws')}${path}`, protocols, { origin, ...options })
  return new Promise((resolve, reject) => socket.once('open', () => resolve(socket)).on('error', reject))
}

/** Makes a page below `folder`. @returns its folder */
export function writePage(folder: string): string {
  const page = join(folder, 'page')
  mkdirSync(page)
  for (const name of ['index.html', 'terminal.html', 'app.js', 'private.txt'])
    writeFileSync(join(page, name), `${name}\n`.repeat(100))
  return page
}
