import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomInt } from '../../../base/random.ts'
import { ShoalError } from '../../../base/errors.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import type { Labels } from '../labels/label-values.ts'
import type { HttpRoute, HttpRoutes } from './http-route.ts'
import { readHttpRoutes } from './read-http-routes.ts'

const ROUNDS = 5_000
const LONG = 100_000

/** Valid texts bring the others deeper into the readers. */
const PIECES = [
  'a.example',
  'Host(`',
  '`)',
  '&&',
  '||',
  '(',
  ')',
  '!',
  '/x',
  'https://',
  'secret:a',
  '10.0.0.0/8',
  'a:$2y$05$x',
  'true',
  'auto',
  '100',
  '/s',
  ',',
  ' ',
  '.',
  '*',
  '*.',
  ':',
  '@',
  '%',
  '%20',
  '$',
  '$$1',
  '{99}',
  '\\',
  "'",
  '"',
  '`',
  '#',
  '?',
  '<b>&amp;',
  '\n',
  '\r\n  server evil',
  '\0',
  '\t',
  '\u0085',
  '\u2028',
  'ü',
  '。',
  '１２７.1',
  '\ud800',
  '__proto__',
  'constructor',
]

const OWN: Labels = { 'shoal.http.host': 'a.example', 'shoal.http.port': '80' }
const OWN_NAMES =
  'host port path strip tls redirect www sticky weight auth forward-auth rate body allow protocol headers.X-A'
    .concat(' cors compress redirect-paths maintenance-allow routes.b.path')
    .split(' ')
    .map(name => `shoal.http.${name}`)

const TRAEFIK: Labels = {
  'traefik.http.routers.r.rule': 'Host(`a.example`)',
  'traefik.http.routers.r.middlewares': 'm',
  'traefik.http.services.s.loadbalancer.server.port': '80',
}
const MIDDLEWARES = (
  'stripprefix.prefixes addprefix.prefix basicauth.users forwardauth.address forwardauth.authresponseheaders ' +
  'ipallowlist.sourcerange ratelimit.average ratelimit.period buffering.maxrequestbodybytes chain.middlewares ' +
  'headers.customresponseheaders.X-A headers.stsseconds headers.framedeny redirectscheme.scheme redirectregex.regex ' +
  'replacepath.path stripprefixregex.regex headers.accesscontrolalloworiginlist headers.allowedhosts ' +
  'headers.accesscontrolalloworiginlistregex compress.includedcontenttypes inflightreq.amount'
).split(' ')
const TRAEFIK_NAMES = [
  'enable',
  ...'rule entrypoints tls tls.certresolver middlewares service priority'
    .split(' ')
    .map(name => `http.routers.r.${name}`),
  ...'server.port server.scheme sticky.cookie.name'.split(' ').map(name => `http.services.s.loadbalancer.${name}`),
  ...MIDDLEWARES.map(name => `http.middlewares.m.${name}`),
].map(name => `traefik.${name}`)

/** The routes, or undefined for an error of the right kind. */
function read(labels: Labels): HttpRoutes | undefined {
  try {
    return readHttpRoutes(labels)
  } catch (error) {
    assert.ok(error instanceof ShoalError && error.code === 'invalid-spec', `${String(error)}`)
    assert.ok(error.message.length < 2_000, 'an error quotes a part of a long value')
    return undefined
  }
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) => [name, ...textsIn(inner)])
}

function checkRoute(route: HttpRoute): void {
  assert.match(route.host, /^(?:\*\.)?[a-z0-9_-]+(?:\.[a-z0-9_-]+)*$/)
  assert.match(route.path, /^\/[\x21-\x7e]*$/)
  assert.ok(route.port > 0 && route.port < 65_536)
  for (const text of textsIn(route)) assert.doesNotMatch(text, /\p{Cc}/u)
}

test('any text in any label gives routes of clean texts, or an error that says which label is invalid', () => {
  const random = new SeededRandom(1)
  const pick = <T>(from: readonly T[]): T => from[randomInt(random, from.length)] as T
  const made = (): string => Array.from({ length: 1 + randomInt(random, 6) }, () => pick(PIECES)).join('')
  let accepted = 0
  for (let round = 0; round < ROUNDS; round++) {
    const [base, names] = pick([[OWN, OWN_NAMES] as const, [TRAEFIK, TRAEFIK_NAMES] as const])
    const name = randomInt(random, 10) === 0 ? `${pick(names)}.${made()}` : pick(names)
    const routes = read({ ...base, [name]: made() })?.routes ?? []
    routes.forEach(checkRoute)
    accepted += routes.length
  }
  assert.ok(accepted > ROUNDS / 50, `only ${accepted} routes: the texts are too strange to test much`)
})

test('free texts stay as they are', () => {
  const value = `<a href="x">'$1' \\ \`b\`; %0a # ü`
  const own = read({ ...OWN, 'shoal.http.headers.X-A': value, 'shoal.http.headers.__proto__': 'x' })
  const [response] = own?.routes[0]?.middlewares.steps ?? []
  assert.deepEqual(Object.entries(response?.kind === 'responseHeaders' ? response.headers : {}), [
    ['X-A', value],
    ['__proto__', 'x'],
  ])
  const traefik = read({ ...TRAEFIK, 'traefik.http.middlewares.m.headers.customrequestheaders.X-A': value })
  assert.deepEqual(traefik?.routes[0]?.middlewares.steps, [{ kind: 'requestHeaders', headers: { 'X-A': value } }])
})

test('very long labels are read to their end', () => {
  const bodies = [
    'a',
    '.',
    ':',
    '(',
    ' ',
    ',',
    '/',
    'a.',
    '`',
    '$$',
    '%20',
    'Host(`a`)||',
    '||',
    '\u00fc',
    '0',
    'a,',
    '{',
  ]
  for (const [base, names] of [[OWN, OWN_NAMES] as const, [TRAEFIK, TRAEFIK_NAMES] as const])
    for (const name of names)
      for (const body of bodies) {
        const text = body.repeat(LONG / body.length)
        read({ ...base, [name]: text })?.routes.forEach(checkRoute)
        read({ ...base, [`${name}.${text}`]: '' })
      }
})
