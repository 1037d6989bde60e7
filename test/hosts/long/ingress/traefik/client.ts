/** Sends a case to a proxy, and notes what comes back. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { brotliDecompressSync, gunzipSync, inflateSync } from 'node:zlib'
import { WebSocket } from 'ws'
import { textOf } from './answers.ts'
import type { Body, Case, Header } from './cases.ts'
import { EXCHANGE_HEADER, noteHeaders, summary, type Observation } from './observation.ts'
import { HEADER_BYTES, type Recorder } from './recorder.ts'

const LIMIT_MS = 45_000
const PAUSE_MS = 100
const TRAILERS = { 'x-checksum': 'abc' }
const DECODERS: Readonly<Record<string, (body: Buffer) => Buffer>> = {
  gzip: gunzipSync,
  deflate: inflateSync,
  br: brotliDecompressSync,
  zstd: input => execFileSync('zstd', ['-d'], { input, maxBuffer: 2 ** 26 }),
}

export const isSecure = ({ protocol }: Case): boolean => protocol !== 'http' && protocol !== 'ws'

interface Call {
  readonly sent: Case
  readonly headers: readonly Header[]
  readonly socket: Socket
  readonly seen: Observation
  readonly arrive: () => void
}

export async function exchange(recorder: Recorder, id: string, address: string, sent: Case): Promise<Observation> {
  const seen: Observation = new Map()
  let arrive = (): void => undefined
  recorder.exchanges.set(id, { seen, answer: sent.answer, arrived: new Promise<void>(resolve => (arrive = resolve)) })
  const socket = open(address, sent).on('error', () => socket.destroy())
  const limit = setTimeout(() => {
    seen.set('client.timeout', `after ${socket.bytesRead} bytes`)
    socket.destroy()
  }, LIMIT_MS)
  try {
    await once(socket, isSecure(sent) ? 'secureConnect' : 'connect')
    const send = { http: overHttp1, https: overHttp1, h2: overHttp2, ws: overWebSocket, wss: overWebSocket }
    await send[sent.protocol]({ sent, headers: [...sent.headers, [EXCHANGE_HEADER, id]], socket, seen, arrive })
  } catch {
    if (!seen.has('client.status')) seen.set('client.status', 'none')
    else seen.set('client.body', 'cut')
  } finally {
    clearTimeout(limit)
    arrive()
    socket.destroy()
    recorder.exchanges.delete(id)
  }
  return new Map(seen)
}

function open(host: string, sent: Case): Socket {
  const socket = connect({ host, port: isSecure(sent) ? 443 : 80, localAddress: sent.client, noDelay: true })
  if (!isSecure(sent)) return socket
  const servername = sent.host.toLowerCase().replace(/\.$|:\d+$/, '')
  const ALPNProtocols = [sent.protocol === 'h2' ? 'h2' : 'http/1.1']
  // The certificates are self-signed.
  return connectTls({ socket, servername, ALPNProtocols, rejectUnauthorized: false })
}

async function overHttp1(call: Call): Promise<void> {
  const { sent, socket, seen } = call
  const { body } = sent
  const headers: readonly Header[] = [
    ['Host', sent.host],
    ...call.headers,
    ...(sent.headers.some(([name]) => name === 'Connection') ? [] : [['Connection', 'keep-alive'] as const]),
    ...(body === undefined || body.framing === 'sized' ? [] : [['Transfer-Encoding', 'chunked'] as const]),
    ...bodyHeaders(sent),
  ]
  // Else Node.js would send a head with Expect as UTF-8.
  socket.setDefaultEncoding('latin1')
  const outgoing = request({
    createConnection: () => socket,
    method: sent.method,
    path: sent.path + sent.query,
    headers: headers.flat(),
    maxHeaderSize: HEADER_BYTES,
  })
  outgoing.maxHeadersCount = 0
  outgoing.on('error', () => socket.destroy())
  outgoing.on('information', ({ statusCode, headers: { link } }) => noteInterim(seen, statusCode, link))
  if (body?.framing === 'trailers') outgoing.addTrailers(TRAILERS)
  // An empty buffer, as Node.js would encode the head as UTF-8 along with a string.
  outgoing.write(Buffer.alloc(0))
  startBody(outgoing, sent)
  const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage]
  await readAnswer(call, incoming.statusCode, incoming.rawHeaders, incoming)
  noteHeaders(seen, 'client.trailer', incoming.rawTrailers)
}

async function overHttp2(call: Call): Promise<void> {
  const { sent, socket, seen } = call
  const session = connectHttp2('https://proxy', {
    createConnection: () => socket,
    maxHeaderListPairs: 1_000,
    maxSendHeaderBlockLength: HEADER_BYTES,
    settings: { maxHeaderListSize: HEADER_BYTES },
  }).on('error', () => session.destroy())
  const pseudo = { ':method': sent.method, ':authority': sent.host, ':path': sent.path + sent.query }
  const stream = session.request(
    { ...pseudo, ...grouped([...call.headers, ...bodyHeaders(sent)]) },
    { endStream: sent.body === undefined, waitForTrailers: sent.body?.framing === 'trailers' },
  )
  stream.on('error', () => stream.destroy())
  stream.on('wantTrailers', () => stream.sendTrailers(TRAILERS))
  stream.on('headers', headers => noteInterim(seen, headers[':status'], headers.link))
  stream.on('trailers', (...event: unknown[]) => noteHeaders(seen, 'client.trailer', event[2] as string[]))
  if (sent.body !== undefined) startBody(stream, sent)
  const [headers, , raw] = await new Promise<unknown[]>((resolve, reject) => {
    stream.on('response', (...event: unknown[]) => resolve(event)).on('close', () => reject(new Error('no answer')))
  })
  try {
    await readAnswer(call, (headers as Record<string, number>)[':status'], raw as string[], stream)
    if (stream.rstCode > 0) throw new Error('the stream was reset')
  } finally {
    session.destroy()
  }
}

/** Has a text and a large message echoed, and then lets the task close. */
async function overWebSocket(call: Call): Promise<void> {
  const { sent, socket, seen } = call
  const peer = new WebSocket(`${sent.protocol}://proxy${sent.path}${sent.query}`, ['chat'], {
    createConnection: () => socket,
    headers: { host: sent.host, ...grouped(call.headers) },
    maxHeaderSize: HEADER_BYTES,
  })
  const echoes: Buffer[] = []
  await new Promise<void>((resolve, reject) => {
    peer.on('error', reject)
    peer.on('unexpected-response', (_, incoming) => {
      readAnswer(call, incoming.statusCode, incoming.rawHeaders, incoming).then(resolve, reject)
    })
    peer.on('upgrade', ({ rawHeaders }) => noteHeaders(seen.set('client.status', '101'), 'client.header', rawHeaders))
    peer.on('open', () => ['größe', textOf(300_000), 'bye'].forEach(message => peer.send(message)))
    peer.on('message', data => echoes.push(data as Buffer))
    peer.on('close', (code, reason) => {
      seen.set('client.body', summary(Buffer.concat(echoes))).set('client.close', `${code} ${reason.toString()}`)
      resolve()
    })
  })
}

function grouped(headers: readonly Header[]): Record<string, string | string[]> {
  const all: Record<string, string | string[]> = {}
  for (const [name, value] of headers) all[name] = name in all ? [all[name] ?? [], value].flat() : value
  return all
}

function bodyHeaders({ body, method }: Case): readonly Header[] {
  if (body === undefined) return /^(GET|HEAD|DELETE|OPTIONS)$/.test(method) ? [] : [['Content-Length', '0']]
  if (body.framing === 'sized') return [['Content-Length', String(body.bytes)]]
  return body.framing === 'trailers' ? [['Trailer', Object.keys(TRAILERS).join()]] : []
}

function noteInterim(seen: Observation, status: unknown, link: unknown): void {
  const aspect = `client.interim.${String(status)}`
  seen.set(aspect, `${seen.get(aspect) ?? ''}(${typeof link === 'string' ? link : ''})`)
}

function startBody(outgoing: Writable, { body, headers }: Case): void {
  if (body === undefined) outgoing.end()
  else if (headers.some(([name]) => name === 'Expect')) outgoing.once('continue', () => void writeBody(outgoing, body))
  else void writeBody(outgoing, body)
}

async function writeBody(outgoing: Writable, { bytes, isSlow }: Body): Promise<void> {
  const step = Math.ceil(bytes / 4)
  for (let at = 0; at < bytes; at += step) {
    if (isSlow) await sleep(PAUSE_MS)
    if (!outgoing.writable) return
    outgoing.write(textOf(bytes).subarray(at, at + step))
  }
  outgoing.end()
}

/** The body is noted as the application gets it, after decoding. */
async function readAnswer(
  call: Call,
  status: number | undefined,
  raw: readonly string[],
  from: Readable,
): Promise<void> {
  const { sent, seen, arrive } = call
  noteHeaders(seen.set('client.status', String(status)), 'client.header', raw)
  const parts: Buffer[] = []
  for await (const part of from.iterator({ destroyOnReturn: false })) {
    arrive()
    if (parts.push(part as Buffer) < 5 && sent.readsSlowly) await sleep(PAUSE_MS)
  }
  const body = Buffer.concat(parts)
  const decode = body.length === 0 ? undefined : DECODERS[seen.get('client.header.content-encoding') ?? '']
  seen.set('client.body', summary(decode?.(body) ?? body))
}
