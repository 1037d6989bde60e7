/** Regular expressions of labels do in the real HAProxy what they do in Go, and the largest labels load. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { IngressBackend } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import { make } from '../../../src/api/codec/codec.ts'
import { readHttpRoutes } from '../../../src/api/swarm/http/read-http-routes.ts'
import { readRewrite } from '../../../src/api/swarm/http/step-values.ts'
import { orReason } from '../../../src/api/swarm/labels/label-values.ts'
import { parseGoRegexp } from '../../../src/base/go-regexp/go-regexp.ts'
import { randomInt } from '../../../src/base/random.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { dispose } from '../../support/dispose.ts'
import { EchoTask, LoopbackProxy, route, stateOf } from '../../support/loopback-proxy.ts'

const EXPRESSIONS = 40
const PATHS = 5
const PIECES =
  String.raw`a b A 1 / - , ' " . .* .+ .*? (.*) (a|b) (?:ab|a) (?P<n>[^/]+) [a-b] [^a] [\d-x] [[:alpha:]] []a]
  \w \d \W \. \x61 * + ? +? {2} {1,2} {,2} | ^ $ \A \z (?i) (?i:B) (b)? (a|)`.split(/\s+/)
const TEMPLATES = ['x', '', '$1', '${1}-$2', '(${n})', "$0,'$0", '%20$1x']

const random = new SeededRandom(1)
const pick = (from: readonly string[]): string => from[randomInt(random, from.length)] ?? ''
const some = (from: readonly string[], max: number): string =>
  Array.from({ length: 1 + randomInt(random, max) }, () => pick(from)).join('')

const cases: { readonly host: string; readonly regex: string; readonly template: string }[] = []
let task: EchoTask
let proxy: LoopbackProxy

function rewritingBackends(): readonly IngressBackend[] {
  const backends: IngressBackend[] = []
  while (backends.length < EXPRESSIONS) {
    const [host, regex, template] = [`h${backends.length}.test`, some(PIECES, 4), pick(TEMPLATES)]
    const rewrite = orReason(() => readRewrite({ name: 'a', value: regex }, { name: 'b', value: template }))
    if (typeof rewrite === 'string') continue
    cases.push({ host, regex, template })
    const middlewares = { steps: [{ kind: 'replacePathRegex', rewrite }] } as const
    backends.push({ ...task.serve(host), route: route({ host, port: task.port, middlewares }) })
  }
  return backends
}

/** Each value at its limit. */
function largestBackends(): readonly IngressBackend[] {
  const many = (count: number, text: (at: number) => string): string =>
    Array.from({ length: count }, (_, at) => text(at)).join()
  const own = {
    host: 'large.test',
    port: String(task.port),
    tls: 'off',
    strip: many(500, at => `/${at}/`.padEnd(4_000, 'p')),
    body: '1024t',
    rate: '999999999/999999h',
    cors: many(20, at => `https://*.${at}.test`),
    'cors-expose': many(200, at => `X-${at}`.padEnd(19, 'x')),
    compress: many(200, at => `text/x${at}`),
    'redirect-paths': many(50, at => `${`/r${at}/`.padEnd(4_000, 'p')}* ${'/'.padEnd(2_000, 'q')}*`),
    maintenance: 'm'.repeat(15_000),
    'forward-auth': `http://127.0.0.1:${task.port}/`.padEnd(4_000, 'f'),
  }
  const traefik = {
    'routers.r.rule': 'Host(`classes.test`)',
    'routers.r.middlewares': 'm,n',
    'services.s.loadbalancer.server.port': String(task.port),
    'middlewares.m.redirectregex.regex': `^(?:${'[\\W]'.repeat(120)}|.*zz)$`,
    'middlewares.m.redirectregex.replacement': '/'.repeat(2_000),
    'middlewares.n.ratelimit.average': '1',
    'middlewares.n.ratelimit.burst': '9'.repeat(15),
    'middlewares.n.ratelimit.period': '999999h',
  }
  return Object.entries({ 'shoal.http': own, 'traefik.http': traefik }).flatMap(([name, options]) => {
    const labels = Object.entries(options).map(([option, value]) => [`${name}.${option}`, value] as const)
    const { routes, unsupported } = readHttpRoutes(Object.fromEntries(labels))
    assert.deepEqual(unsupported, [])
    return routes.map(each => ({ ...task.serve(each.host), route: each }))
  })
}

before(async () => {
  task = await EchoTask.start('one')
  const smallestBuffers = { limits: make('HttpLimits', { headerBytes: 16_384 }) }
  proxy = await LoopbackProxy.start(stateOf([...rewritingBackends(), ...largestBackends()], smallestBuffers))
})
after(async () => {
  await dispose(proxy, task)
})

test('a path is replaced as Go would replace it', async () => {
  let changed = 0
  for (const { host, regex, template } of cases) {
    const paths = Array.from(
      { length: PATHS },
      () => `/${some(['a', 'b', 'ab', 'A', 'B', '1', 'a/', '-', ',', "'"], 6)}`,
    )
    const expected = paths.map(path => (parseGoRegexp(regex)?.replaceAll(path, template) ?? path).replace(/^\/?/, '/'))
    const received = await Promise.all(paths.map(async path => (await proxy.received(`http://${host}${path}`)).url))
    assert.deepEqual(received, expected, `${regex} to ${template} in ${paths.join(' ')}`)
    changed += paths.filter((path, at) => path !== expected[at]).length
  }
  assert.ok(changed > EXPRESSIONS, `only ${changed} paths have changed`)
})

test('labels at their limits are served with the smallest buffers', async () => {
  const { status, body } = await proxy.fetch('http://large.test/')
  assert.deepEqual([status, body.length], [503, 15_001])
  assert.equal(await proxy.statusOf('http://classes.test/a'), 200)
  assert.equal(await proxy.statusOf('http://classes.test/zz'), 302)
})
