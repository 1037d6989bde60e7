/** The shapes in which a task answers. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'

/** Text that can be compressed, and in which no piece can pass for another. */
const TEXT = Buffer.from(Array.from({ length: 250_000 }, (_, at) => `line ${at}\n`).join(''))
export const textOf = (bytes: number): Buffer => TEXT.subarray(0, bytes)

/** @param arrived resolves when the client has got some of the body, or has waited for it in vain */
type Answer = (response: ServerResponse, arrived: () => Promise<void>) => Promise<void> | void

const HTML = { 'Content-Type': 'text/html; charset=utf-8' }

const sized =
  (status: number, headers: OutgoingHttpHeaders, body: Buffer): Answer =>
  response =>
    void response.writeHead(status, { ...headers, 'Content-Length': body.length }).end(body)
const page = (headers: OutgoingHttpHeaders, status = 200): Answer =>
  sized(status, { ...HTML, ...headers }, textOf(5_000))
const stream =
  (type: string): Answer =>
  async (response, arrived) => {
    response.writeHead(200, { 'Content-Type': type }).write('data: first\n\n')
    await arrived()
    response.end(textOf(5_000))
  }
/** Breaks off once the client has the beginning, so that both proxies are equally far. */
const cut =
  (headers: OutgoingHttpHeaders): Answer =>
  async (response, arrived) => {
    response.writeHead(200, { 'Content-Type': 'image/jpeg', ...headers }).write(textOf(50_000))
    await arrived()
    if (response.req.method === 'HEAD') response.end()
    else response.destroy()
  }
const numbered = (count: number, make: (at: number) => readonly [string, string]): OutgoingHttpHeaders =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => make(at)))

export const ANSWERS = {
  text: page({}),
  short: sized(200, { 'Content-Type': 'application/json' }, Buffer.from('{}')),
  empty: sized(200, HTML, textOf(0)),
  large: sized(200, { 'Content-Type': 'application/json' }, textOf(2_500_000)),
  image: sized(200, { 'Content-Type': 'image/jpeg' }, textOf(100_000)),
  untyped: sized(200, {}, textOf(5_000)),
  tagged: page({ ETag: '"v1"', 'Last-Modified': 'Mon, 01 Jan 2024 00:00:00 GMT', 'Accept-Ranges': 'bytes' }),
  gzipped: sized(200, { ...HTML, 'Content-Encoding': 'gzip', Vary: 'Accept-Encoding' }, gzipSync(textOf(50_000))),
  'no-transform': page({ 'Cache-Control': 'no-transform' }),
  'own policy': page({
    Server: 'app',
    Vary: 'Cookie',
    'X-Frame-Options': 'DENY',
    'Strict-Transport-Security': 'max-age=1',
    'Access-Control-Allow-Origin': 'https://app.test',
  }),
  'hop-by-hop': page({ Connection: 'X-Hop', 'X-Hop': '1', 'Keep-Alive': 'timeout=99', 'Proxy-Authenticate': 'Basic' }),
  'odd headers': page({ 'X-Empty': '', 'X-Twice': ['a', 'b, c'], 'X-Text': 'gr\xc3\xb6\xc3\x9fe', x_under: '1' }),
  'many headers': page(numbered(150, at => [`X-Many-${at}`, `${at}`])),
  'many cookies': page({ 'Set-Cookie': Array.from({ length: 12 }, (_, at) => `c${at}=${'v'.repeat(3_500)}; Path=/`) }),
  created: sized(201, { Location: '/a%2fb?x=%7e' }, textOf(0)),
  'no content': response => void response.writeHead(204).end(),
  partial: sized(206, { ...HTML, 'Content-Range': 'bytes 10-2009/5000' }, textOf(2_000)),
  'multi-status': sized(207, { 'Content-Type': 'application/xml' }, textOf(5_000)),
  redirect: page({ Location: 'http://inner:8080/login' }, 302),
  'not modified': response => void response.writeHead(304, { ETag: '"v1"' }).end(),
  unauthorized: page({ 'WWW-Authenticate': ['Bearer realm="a"', 'Basic realm="b"'] }, 401),
  'not found': page({}, 404),
  unavailable: page({ 'Retry-After': '7' }, 503),
  'early hints': (response, arrived) => {
    response.writeEarlyHints({ link: '</a.css>; rel=preload; as=style' })
    return page({})(response, arrived)
  },
  undated: (response, arrived) => {
    response.removeHeader('Date')
    return page({})(response, arrived)
  },
  late: async (response, arrived) => {
    await sleep(1_500)
    await page({})(response, arrived)
  },
  /** The recorder also waits before it reads the body. */
  busy: page({}),
  events: stream('text/event-stream'),
  stream: stream('application/json'),
  trailers: response => {
    if (response.req.method === 'HEAD') return void response.end()
    response.writeHead(200, { ...HTML, Trailer: 'X-Sum' }).write(textOf(5_000))
    response.addTrailers({ 'X-Sum': 'abc' })
    response.end()
  },
  'ends by closing': response => {
    response.removeHeader('Transfer-Encoding')
    response.writeHead(200, { ...HTML, Connection: 'close' }).end(textOf(5_000))
  },
  'closes at once': response => void response.destroy(),
  'cut sized': cut({ 'Content-Length': 100_000 }),
  'cut chunked': cut({}),
} satisfies Record<string, Answer>

export type AnswerName = keyof typeof ANSWERS
