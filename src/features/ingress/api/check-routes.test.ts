import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import { HTTP_INGRESS } from '../../../api/swarm/http/ingress-settings.ts'
import { ShoalError } from '../../../base/errors.ts'
import { SystemClock } from '../../../platform/clock/system-clock.ts'
import { AUTH_UNAVAILABLE_TEXT, type IngressCheckReport } from '../model.ts'
import type { IngressDiagnostics, ProbeResult } from '../node/node-ingress.ts'
import { checkRoutes } from './check-routes.ts'
import { ingressToJson } from './status.ts'

const ANSWERED = { Status: 200, Error: '', IsTimeout: false, DurationMs: 1, Task: 't', Message: '', TasksTried: 1 }

async function check(
  labels: readonly Readonly<Record<string, string>>[],
  states: readonly ('ready' | 'down')[],
  answer: (nodeId: string) => Partial<ProbeResult>,
): Promise<IngressCheckReport> {
  const annotations = { name: 'default', labels: { [HTTP_INGRESS]: 'true' } }
  const objects = {
    cluster: make('Cluster', { spec: make('ClusterSpec', { annotations }) }),
    services: labels.map((each, at) =>
      make('Service', { id: `s${at}`, spec: make('ServiceSpec', { annotations: { name: `s${at}`, labels: each } }) }),
    ),
    statuses: labels.map((_, at) => make('ServiceStatus', { serviceId: `s${at}`, runningTasks: 1, desiredTasks: 1 })),
    nodes: states.map((state, at) => make('Node', { id: `h${at}`, status: make('NodeStatus', { state }) })),
    secrets: [],
  }
  const ingressOf = (nodeId: string): IngressDiagnostics => ({
    probe: async function* ({ routes }) {
      for (const index of routes.keys()) yield { ...ANSWERED, FaultyTasks: [], ...answer(nodeId), index }
    },
    listeners: async () => [{ address: '::', port: 3000 }],
    log: () => assert.fail('a check reads no log'),
    traffic: () => assert.fail('a check reads no log'),
  })
  const parts = { ingressOf, selfId: undefined, clock: new SystemClock() }
  return checkRoutes(ingressToJson(objects, 0), objects, '', parts, new AbortController().signal)
}

function own(host: string): Readonly<Record<string, string>> {
  return { 'shoal.http': host, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
}

test('1,000 routes on 1,000 nodes take 5,000 requests, in which each has its turn', async () => {
  const labels = Array.from({ length: 1_000 }, (_, at) => own(`s${at}.test`))
  const { Answers, Problems } = await check(labels, Array<'ready'>(1_000).fill('ready'), () => ({}))
  const kinds = [Answers.map(({ Node }) => Node), Answers.map(({ URL }) => URL)].map(all => new Set(all).size)
  assert.deepEqual([Answers.length, ...kinds], [5_000, 1_000, 1_000])
  assert.match(
    Problems.map(({ Level, Message }) => `${Level}: ${Message}`).join(),
    /^hint: only 5000 of 1000000 requests/,
  )
})

test('nodes that are down, silent or older are named, and a wildcard is asked by a name below it', async () => {
  const { Answers, Problems } = await check([own('*.test.example')], ['ready', 'down', 'ready', 'ready'], nodeId => {
    if (nodeId === 'h2') throw new ShoalError('failed-precondition', 'node-too-old', '')
    if (nodeId === 'h3') throw new ShoalError('unavailable', 'node-unreachable', 'cut off')
    return {}
  })
  assert.deepEqual(
    [
      ...Answers.map(({ Node, URL }) => `${Node} ${URL}`),
      ...Problems.map(({ Level, Message }) => `${Level}: ${Message}`),
    ],
    [
      'h0 http://shoal-check.test.example/',
      'error: no request was made through h1: the node is down',
      'error: no request was made through h3: the node does not answer (cut off)',
      'hint: no request was made through h2: the node runs Shoal 0.1.0',
    ],
  )
})

test('the remedy for a service with labels of Traefik names its own label', async () => {
  const port = 'traefik.http.services.app.loadbalancer.server.port'
  const labels = {
    'traefik.enable': 'true',
    'traefik.http.routers.app.rule': 'Host(`a.test`)',
    [port]: '80',
    'shoal.http.timeout': '5s',
  }
  const FaultyTasks = [{ Name: 't', NodeID: 'h0', Fault: 'refuses' }] as const
  const { Routes, Problems } = await check([labels], ['ready'], () => ({ Status: 503, Task: '', FaultyTasks }))
  assert.deepEqual(
    [Routes[0]?.State, Problems.at(-1)?.Remedy],
    ['port closed', `shoal service update --label-add ${port}=3000 s0`],
  )
})

test('an authentication service that does not answer is named, without its query', async () => {
  const labels = { ...own('a.test'), 'shoal.http.forward-auth': 'http://auth:9091/verify?token=x' }
  const { Problems } = await check([labels], ['ready'], () => ({
    Status: 503,
    Task: '',
    Message: AUTH_UNAVAILABLE_TEXT,
  }))
  assert.match(Problems[0]?.Message ?? '', /the authentication service at http:\/\/auth:9091 does not answer/)
  assert.match(Problems[0]?.Remedy ?? '', /running task.*labels of service s0/)
})

test('a maintenance page is a hint, and a route that only redirects needs no open port', async () => {
  const paused = await check([{ ...own('a.test'), 'shoal.http.maintenance': 'true' }], ['ready'], () => ({
    Status: 503,
    Task: '',
  }))
  assert.equal(paused.Routes[0]?.State, 'maintenance')
  assert.deepEqual(
    paused.Problems.map(({ Level }) => Level),
    ['hint'],
  )
  const FaultyTasks = [{ Name: 't', NodeID: 'h0', Fault: 'refuses' }] as const
  const { Routes } = await check([{ ...own('a.test'), 'shoal.http.www': 'add' }], ['ready'], () => ({ FaultyTasks }))
  assert.deepEqual(
    Routes.map(({ Host, State }) => `${Host} ${State}`),
    ['a.test ready', 'www.a.test port closed'],
  )
})
