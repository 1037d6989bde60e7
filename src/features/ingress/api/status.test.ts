import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { HttpCertificate, Node, Service } from '../../../api/generated/objects.ts'
import { ACME_DIRECTORY, HTTP_INGRESS } from '../../../api/swarm/http/ingress-settings.ts'
import { EXPOSED_BY_DEFAULT } from '../../../api/swarm/http/traefik/exposure.ts'
import type { IngressStatus } from '../model.ts'
import { ingressToJson } from './status.ts'

const NOW_MS = Date.parse('2026-12-24T12:00:00Z')
const DAY_MS = 86_400_000
const ON = { [HTTP_INGRESS]: 'true', [ACME_DIRECTORY]: 'https://ca.example.test/dir' }

function serviceOf(name: string, labels: Readonly<Record<string, string>>): Service {
  return make('Service', { id: name, spec: { annotations: { name, labels } } })
}

function app(host: string, labels: Readonly<Record<string, string>> = {}): Service {
  return serviceOf(host.split('.')[0] ?? '', { 'shoal.http': host, 'shoal.http.port': '80', ...labels })
}

interface World {
  readonly labels?: Readonly<Record<string, string>>
  readonly services: readonly Service[]
  readonly certificates?: readonly Draft<HttpCertificate>[]
  readonly nodes?: readonly Draft<Node>[]
  readonly running?: number
}

const READY: Draft<Node> = { status: { state: 'ready' } }

function ingressOf({ labels = ON, services, certificates = [], nodes = [READY], running = 1 }: World): IngressStatus {
  const objects = {
    cluster: make('Cluster', { spec: { annotations: { name: 'default', labels } } }),
    services,
    statuses: services.map(({ id }) => ({
      serviceId: id,
      runningTasks: running,
      desiredTasks: 1,
      completedTasks: 0,
      vacantNodeIds: [],
    })),
    nodes: nodes.map(node => make('Node', node)),
    secrets: certificates.map(certificate =>
      make('Secret', {
        certificate,
        spec: { annotations: { name: `certificate.${certificate.host ?? ''}` }, data: Buffer.from('PRIVATE KEY') },
      }),
    ),
  }
  return ingressToJson(objects, NOW_MS)
}

function stateOf(world: World): readonly [state: string | undefined, problems: string] {
  const { Routes, Problems } = ingressOf(world)
  return [Routes[0]?.State, Problems.map(({ Level, Message }) => `${Level}: ${Message}`).join('\n')]
}

const VALID = { host: 'app.example.test', notBeforeMs: NOW_MS - DAY_MS, notAfterMs: NOW_MS + DAY_MS }

test('a route with a running task and a valid certificate is ready, and no secret is told', () => {
  const ingress = ingressOf({
    services: [app('app.example.test', { 'shoal.http.auth': 'secret:users', 'shoal.http.path': '/api' })],
    certificates: [VALID],
  })
  assert.deepEqual(ingress.Problems, [])
  const [route] = ingress.Routes
  assert.deepEqual(
    [route?.Host, route?.Path, route?.Service, route?.TLS, route?.State, route?.Middlewares],
    ['app.example.test', '/api', 'app', 'auto', 'ready', ['auth']],
  )
  assert.doesNotMatch(JSON.stringify(ingress), /PRIVATE KEY/)
})

test('a route that does not answer tells its first reason', () => {
  const services = [app('app.example.test')]
  assert.deepEqual(stateOf({ services, running: 0 }), ['no task', 'error: service app has no running task'])
  assert.deepEqual(stateOf({ services }), ['ordering', 'error: the certificate of app.example.test is being ordered'])
  const [state, problems] = stateOf({ services, labels: { [HTTP_INGRESS]: 'true' } })
  assert.equal(state, 'no certificate')
  assert.match(problems, /no authority to order one from/)
  const own = [app('app.example.test', { 'shoal.http.tls': 'secret:own' })]
  assert.deepEqual(stateOf({ services: own })[0], 'no secret')
  assert.deepEqual(stateOf({ services: [app('app.example.test', { 'shoal.http.tls': 'off' })] }), ['ready', ''])
})

test("a refused certificate is an error with the authority's message, and a hint while the last one is valid", () => {
  const services = [app('app.example.test')]
  const refused = { host: 'app.example.test', failures: 2, error: 'no valid A records', nextTryMs: NOW_MS + 120_000 }
  const [state, problems] = stateOf({ services, certificates: [refused] })
  assert.equal(state, 'refused')
  assert.match(problems, /^error: .*no valid A records; next try at 2026-12-24T12:02:00.000Z$/)
  const [later, hint] = stateOf({ services, certificates: [{ ...refused, ...VALID }] })
  assert.equal(later, 'ready')
  assert.match(hint, /^hint: .*the present one ends at 2026-12-25/)
})

test("a user's own certificate is a hint before it ends", () => {
  const stateAfter = (days: number): readonly [string | undefined, string] => {
    const validity = { notBeforeMs: NOW_MS - 90 * DAY_MS, notAfterMs: NOW_MS + days * DAY_MS }
    const services = [app('app.example.test', { 'shoal.http.tls': 'secret:certificate.' })]
    return stateOf({ services, certificates: [validity] })
  }
  assert.deepEqual(stateAfter(20), ['ready', ''])
  assert.match(stateAfter(10).join(' '), /^ready hint: the certificate in the secret certificate\. ends at 2027-01-03/)
  assert.match(stateAfter(-1).join(' '), /^expired error: .* ended at 2026-12-23/)
})

test("a user's own certificate that is not yet valid is an error", () => {
  const services = [app('app.example.test', { 'shoal.http.tls': 'secret:certificate.' })]
  const certificates = [{ notBeforeMs: NOW_MS + DAY_MS, notAfterMs: NOW_MS + 90 * DAY_MS }]
  assert.match(stateOf({ services, certificates }).join(' '), /^not yet valid error: .* not valid before 2026-12-25/)
})

test('invalid labels, labels without effect and taken routes are named with their service', () => {
  const { Problems, Routes } = ingressOf({
    services: [
      serviceOf('broken', { 'shoal.http': 'b.example.test' }),
      app('one.example.test', { 'shoal.http.tls': 'off', 'traefik.http.routers.r.rule': 'Host(`one.example.test`)' }),
      serviceOf('two', { 'shoal.http': 'one.example.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }),
    ],
  })
  const found = Problems.map(({ Level, Service, Message }) => [Level, Service, Message].join(' '))
  assert.match(found[0] ?? '', /^error broken service broken has no routes: .*shoal.http.port/)
  assert.match(found[1] ?? '', /^hint one service one: shoal.http.host replaces all labels traefik/)
  assert.match(found[2] ?? '', /service two: service one has the route one.example.test\/ already/)
  assert.deepEqual(
    Routes.map(({ State }) => State),
    ['ready', 'conflict'],
  )
})

test('a route that nodes keep closed is told once, with their names', () => {
  const fault = 'app: app.example.test/ is closed: the secret users does not exist'
  const nodes = ['h1', 'h2'].map((hostname): Draft<Node> => ({
    description: { hostname, httpFaults: [fault] },
    status: { state: 'ready' },
  }))
  const services = [app('app.example.test', { 'shoal.http.tls': 'off' }), app('other.example.test')]
  const { Routes, Problems } = ingressOf({ services, nodes, certificates: [{ ...VALID, host: 'other.example.test' }] })
  assert.deepEqual(
    Routes.map(({ State }) => State),
    ['closed', 'ready'],
  )
  assert.deepEqual(
    Problems.map(({ Message, Hosts }) => [Message, Hosts]),
    [[`${fault} (on h1, h2)`, ['app.example.test']]],
  )
})

test('an ingress that is off shows what it would serve', () => {
  const { IsOn, Routes, Problems } = ingressOf({ labels: {}, services: [app('app.example.test')] })
  assert.deepEqual([IsOn, Routes[0]?.State, Problems.length], [false, 'off', 1])
  assert.match(Problems[0]?.Remedy ?? '', /shoal swarm update --http-ingress true/)
})

test('a node that cannot serve is a problem of all names, unless it is down', () => {
  const nodeOf = (state: 'ready' | 'down'): Draft<Node> => ({
    description: { hostname: 'h2', httpProblem: 'install the package haproxy' },
    status: { state, addr: '10.0.0.2' },
  })
  const { Problems, Nodes } = ingressOf({ services: [], nodes: [nodeOf('ready')] })
  assert.equal(Problems[0]?.Message, 'node h2 does not serve: install the package haproxy')
  assert.deepEqual(Nodes[0], {
    Hostname: 'h2',
    Addr: '10.0.0.2',
    State: 'ready',
    Problem: 'install the package haproxy',
  })
  assert.deepEqual(ingressOf({ services: [], nodes: [nodeOf('down'), READY] }).Problems, [])
})

test('a route is not ready while no node serves the ingress', () => {
  const services = [app('app.example.test', { 'shoal.http.tls': 'off' })]
  const down: Draft<Node> = { status: { state: 'down' } }
  const broken: Draft<Node> = { ...READY, description: { hostname: 'h2', httpProblem: 'no HAProxy' } }
  assert.deepEqual(stateOf({ services, nodes: [down] }), ['closed', 'error: every node of the HTTP ingress is down'])
  assert.deepEqual(stateOf({ services, nodes: [down, broken] }), [
    'closed',
    'error: node h2 does not serve: no HAProxy',
  ])
  assert.equal(stateOf({ services, nodes: [down, broken, READY] })[0], 'ready')
})

const ROUTER = {
  'traefik.http.routers.a.rule': 'Host(`app.example.test`)',
  'traefik.http.routers.a.tls': 'true',
  'traefik.http.services.a.loadbalancer.server.port': '80',
}

test('routers without traefik.enable get a hint, whether the cluster serves them or not', () => {
  const world = { services: [serviceOf('app', ROUTER)], certificates: [VALID] }
  assert.deepEqual(stateOf(world), [
    'ready',
    'hint: service app: its routers are served to everybody, although the label traefik.enable is missing',
  ])
  assert.deepEqual(stateOf({ ...world, labels: { ...ON, [EXPOSED_BY_DEFAULT]: 'false' } }), [
    undefined,
    'hint: service app: its routers are not served, because the label traefik.enable is missing',
  ])
})

test('a stored label that the ingress does not honour is an error that names it', () => {
  const name = 'traefik.tls.stores.default.defaultgeneratedcert.resolver'
  const services = [serviceOf('app', { ...ROUTER, 'traefik.enable': 'true', [name]: 'le' })]
  const { Routes, Problems } = ingressOf({ services, certificates: [VALID] })
  assert.deepEqual([Routes[0]?.State, Problems.map(({ Level }) => Level)], ['ready', ['error']])
  assert.ok(Problems[0]?.Remedy.endsWith(`shoal service update --label-rm ${name} app`))
})

test('the route that is taken over stands by, and a second certificate of a host is a conflict', () => {
  const labels = { 'shoal.http': 'app.example.test', 'shoal.http.port': '80' }
  const statesWith = (more: Readonly<Record<string, string>>): readonly string[] => {
    const services = [app('app.example.test'), serviceOf('new', { ...labels, ...more })]
    const { Routes, Problems } = ingressOf({ services, certificates: [VALID] })
    return [...Routes.map(({ Service, State }) => `${Service} ${State}`), ...Problems.map(({ Level }) => Level)]
  }
  assert.deepEqual(statesWith({ 'shoal.takes-routes-from': 'app' }), ['app standby', 'new ready', 'hint'])
  const other = { 'shoal.http.path': '/a', 'shoal.http.tls': 'secret:other' }
  assert.deepEqual(statesWith(other), ['app ready', 'new conflict', 'error'])
})

test('labels of the containers, and misspelled ones, are hints for the host that they name', () => {
  const task = { container: { labels: { 'traefik.http.routers.r.rule': 'Host(`a.test`)' } } }
  const misplaced = make('Service', { id: 'a', spec: { annotations: { name: 'a' }, task } })
  const { Problems } = ingressOf({ services: [misplaced, serviceOf('b', { 'shoal.htpp': 'b.test' })] })
  assert.deepEqual(
    Problems.map(({ Level, Hosts }) => [Level, Hosts]),
    [
      ['hint', ['a.test']],
      ['hint', ['b.test']],
    ],
  )
})
