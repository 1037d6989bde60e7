/** Seeded requests. Most parts of each are ordinary, so that the odd ones get through to the task. */
import { randomInt, type Random } from '../../../../../src/base/random.ts'
import { ANSWERS, type AnswerName } from './answers.ts'
import { ORIGINS, type Stack } from './stacks.ts'

export type Header = readonly [name: string, value: string]

export interface Body {
  readonly bytes: number
  readonly framing: 'sized' | 'chunked' | 'trailers'
  readonly isSlow: boolean
}

export interface Case {
  readonly stack: Stack
  /** `h2` is HTTP/2 over TLS; the others are HTTP/1.1. */
  readonly protocol: 'http' | 'https' | 'h2' | 'ws' | 'wss'
  /** Many addresses, as Shoal limits the failed logins of each. */
  readonly client: string
  readonly method: string
  /** As in the Host header. */
  readonly host: string
  /** A character for each byte, as are the query and the headers. */
  readonly path: string
  /** With its question mark. */
  readonly query: string
  readonly headers: readonly Header[]
  readonly body: Body | undefined
  readonly readsSlowly: boolean
  readonly answer: AnswerName
}

const utf8 = (text: string): string => Buffer.from(text).toString('latin1')
const words = (text: string): readonly string[] => text.trim().split(/\s+/)

const METHODS = words('GET GET GET GET GET GET HEAD POST POST POST PUT PUT PATCH DELETE OPTIONS PROPFIND MKCOL REPORT')
const SEGMENTS = words('a index.html photo.jpg 42 admin')
const ODD_SEGMENTS = [
  ...words(`. .. %2e %2E%2e ... .hidden a.. %61dmin %7Euser ~user a%20b a+b a%2Bb a%2fb a%2Fb %25 %252F a%3Fb a%23b
    a;v=1 a%3Bb a,b a=b&c a:b @ada $x !a (a) * ' [1] a|b {a} a^b a%5Cb a\\b ..;a ..%2Fa %C3%A4 %c3%a4 %E4 %00 %0A % %zz
    https://example.test/a.png`),
  '',
  '',
  utf8('größe'),
  'x'.repeat(3_000),
]
const QUERIES = [
  ...words(`? ?a=1 ?a=1&b=2&a=3 ?b=2&a=1 ?a ?a=&=b&& ?a=1;b=2 ?q=a+b%20c ?SAMLRequest=ab%2bcd%3d ?x=%7E%2E%41 ?a=%zz
    ?a=100% ?next=/a/../b//c ?url=https://example.test/?a=b ?a[]=1&a[b]=2 ?q={"a":1} ?a=b|c ?a=%00 ?a=%0D%0Ab ??`),
  utf8('?q=größe'),
  `?long=${'x'.repeat(20_000)}`,
]
const ENCODINGS = ['gzip', 'gzip, deflate, br, zstd', 'gzip, deflate', 'br', 'identity', 'gzip;q=0', '*', 'deflate']

/** Each is a set of headers that go together. */
const HEADERS: readonly (readonly Header[])[] = [
  [['Accept', 'text/html,application/xhtml+xml,*/*;q=0.8']],
  [['User-Agent', 'Mozilla/5.0 (X11; Linux x86_64)']],
  [['Referer', 'https://example.test/a?b=c']],
  [['Authorization', 'Bearer abc.def']],
  [['Content-Type', 'application/json']],
  [['Content-Type', 'application/grpc']],
  [['Cookie', 'a=1; b="two, three"']],
  [['Cookie', `large=${'c'.repeat(40_000)}`]],
  [
    ['Cookie', 'a=1'],
    ['Cookie', 'b=2'],
  ],
  [
    ['X-Twice', 'one'],
    ['X-Twice', 'two, three'],
  ],
  Array.from({ length: 150 }, (_, at) => [`X-Many-${at}`, `${at}`]),
  [['X-Empty', '']],
  [['X-Text', utf8('größe')]],
  [['x_under_score', '1']],
  [['Range', 'bytes=10-2009']],
  [['If-None-Match', '"v1"']],
  [['Cache-Control', 'no-transform']],
  [['Pragma', 'no-cache']],
  [
    ['Destination', 'https://cloud.test/a%20b'],
    ['Depth', 'infinity'],
  ],
  [['TE', 'trailers']],
  [['Proxy-Authorization', 'Basic YTpi']],
  [['Via', '1.1 cache']],
  [['X-Forwarded-For', '192.0.2.7']],
  [
    ['X-Forwarded-Proto', 'https'],
    ['X-Forwarded-Port', '8443'],
  ],
  [['X-Forwarded-Host', 'forged.test']],
  [['X-Forwarded-Prefix', '/forged']],
  [
    ['X-Forwarded-Uri', '/forged'],
    ['X-Forwarded-Method', 'TRACE'],
  ],
  [['X-Forwarded-User', 'root']],
  [['X_Forwarded_For', '192.0.2.7']],
  [['X-Real-Ip', '192.0.2.7']],
  [['Forwarded', 'for=192.0.2.7;proto=https']],
  [['Remote-User', 'root']],
  ...ORIGINS.map(origin => [origin]),
]
/** HTTP/2 has none of these. */
const HOP_HEADERS: readonly (readonly Header[])[] = [
  [['Connection', 'close']],
  [
    ['Connection', 'keep-alive'],
    ['Keep-Alive', 'timeout=5'],
  ],
  [
    ['Connection', 'X-Hop'],
    ['X-Hop', '1'],
  ],
  [['Connection', 'X-Forwarded-For, X-Real-Ip']],
  [['Proxy-Connection', 'keep-alive']],
  [
    ['Connection', 'Upgrade, HTTP2-Settings'],
    ['Upgrade', 'h2c'],
    ['HTTP2-Settings', 'AAMAAABkAAQAAP__'],
  ],
]
const BODY_BYTES = [0, 1, 100, 100, 5_000, 70_000, 300_000, 2_000_000]

export function randomCase(random: Random, stack: Stack): Case {
  const pick = <T>(list: readonly T[]): T => list[randomInt(random, list.length)] as T
  const chance = (share: number): boolean => random.next() < share
  const sometimes = <T>(share: number, list: readonly T[]): readonly T[] => (chance(share) ? list : [])

  const isSecure = chance(stack.isPlain === true ? 0.03 : 0.88)
  const isSocket = chance(0.08)
  const protocol = isSocket ? (isSecure ? 'wss' : 'ws') : isSecure ? pick(['https', 'h2'] as const) : 'http'
  const own = stack.headers ?? []
  const isPreflight = !isSocket && chance(own.some(([name]) => name === 'Origin') ? 0.25 : 0.02)
  const method = isSocket ? 'GET' : isPreflight ? 'OPTIONS' : pick(METHODS)

  const base = chance(0.1) ? '/' : pick(stack.paths)
  const segment = (): string => pick(!isSocket && chance(0.35) ? ODD_SEGMENTS : SEGMENTS)
  const more = Array.from({ length: pick([0, 0, 1, 1, 2]) }, segment)
  const before = sometimes(isSocket ? 0 : 0.04, [pick(['/', '/.', '/a/..', '/%2e', '/;a'])])
  const path = before.join('') + (more.length === 0 ? base : [base.replace(/\/$/, ''), ...more].join('/'))

  const hasBody = !isSocket && !isPreflight && chance(/^(P|REPORT)/.test(method) ? 0.9 : method === 'HEAD' ? 0 : 0.03)
  const framing = pick(['sized', 'sized', 'sized', 'chunked', 'chunked', 'trailers'] as const)
  const body = hasBody ? { bytes: pick(BODY_BYTES), framing, isSlow: chance(0.1) } : undefined
  const sets: readonly (readonly Header[])[] = [
    ...[...new Set(own.map(([name]) => name))].map(name => sometimes(0.85, [pick(own.filter(([n]) => n === name))])),
    sometimes(isPreflight ? 1 : 0, [pick(ORIGINS)]),
    sometimes<Header>(isPreflight ? 1 : 0, [['Access-Control-Request-Method', pick(['PUT', 'PATCH'])]]),
    sometimes<Header>(isPreflight ? 0.5 : 0, [['Access-Control-Request-Headers', 'content-type,x-token']]),
    sometimes<Header>(0.6, [['Accept-Encoding', pick(ENCODINGS)]]),
    sometimes<Header>((body?.bytes ?? 0) > 0 ? 0.15 : 0, [['Expect', '100-continue']]),
    sometimes(protocol === 'h2' || isSocket ? 0 : 0.15, pick(HOP_HEADERS)),
    ...Array.from({ length: randomInt(random, 4) }, () => pick(HEADERS)),
  ]
  const host = pick(stack.hosts)
  return {
    stack,
    protocol,
    client: `127.2.${randomInt(random, 250)}.${1 + randomInt(random, 250)}`,
    method,
    host: chance(0.05) ? pick([host.toUpperCase(), `${host}:${isSecure ? 443 : 80}`, `${host}.`]) : host,
    path,
    query: chance(0.4) ? pick(isSocket ? ['?token=a%2bb'] : QUERIES) : '',
    headers: withoutClashes(sets),
    body,
    readsSlowly: chance(0.08),
    answer: isSocket || chance(0.25) ? 'text' : pick(Object.keys(ANSWERS) as AnswerName[]),
  }
}

/** Leaves out a set that has the name of an earlier one. */
function withoutClashes(sets: readonly (readonly Header[])[]): readonly Header[] {
  return sets.reduce((kept, set) => (set.some(([name]) => kept.some(([n]) => n === name)) ? kept : [...kept, ...set]))
}

/** The same case with one part less. */
export function simplerCases(from: Case): readonly Case[] {
  const { headers, body, path, protocol } = from
  const family = ([name]: Header): string => name.replace(/-\d+$/, '')
  const changes: readonly Partial<Case>[] = [
    { answer: 'text' },
    { query: '' },
    { readsSlowly: false },
    { host: from.host.toLowerCase().replace(/\.$|:\d+$/, '') },
    ...[...new Set(headers.map(family))].map(name => ({ headers: headers.filter(each => family(each) !== name) })),
    { body: undefined, headers: headers.filter(([name]) => name !== 'Expect') },
    ...(body === undefined ? [{ method: 'GET' }] : [{ body: { ...body, isSlow: false } }]),
    { protocol: protocol === 'h2' ? 'https' : protocol },
    ...[...path.matchAll(/\/[^/]*/g)].map(({ 0: part, index }) => ({
      path: path.slice(0, index) + path.slice(index + part.length) || '/',
    })),
  ]
  return changes.map(change => ({ ...from, ...change })).filter(each => JSON.stringify(each) !== JSON.stringify(from))
}

export const short = (text: string): string => (text.length > 120 ? `${text.slice(0, 90)}… (${text.length})` : text)

export function describe({ stack, protocol, method, host, path, query, headers, body, ...rest }: Case): string {
  return [
    `${stack.name}: ${method} ${protocol}://${host}${short(path)}${short(query)}`,
    ...headers.slice(0, 8).map(([name, value]) => `${name}: ${short(value)}`),
    ...(body === undefined ? [] : [`${body.bytes} bytes, ${body.framing}${body.isSlow ? ', slow' : ''}`]),
    ...(rest.readsSlowly ? ['slow reader'] : []),
    `answer "${rest.answer}"`,
  ].join(' | ')
}
