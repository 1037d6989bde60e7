import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runLine } from '../../../../test/support/command-line.ts'
import { startApi } from '../../../../test/support/fake-api.ts'
import { fakeBackends } from '../../../../test/support/fake-backends.ts'
import { make } from '../../../api/codec/codec.ts'
import { HTTP_INGRESS } from '../../../api/swarm/http/ingress-settings.ts'
import { SystemClock } from '../../../platform/clock/system-clock.ts'
import { ingressApi } from '../api/feature.ts'
import type { IngressStatus } from '../model.ts'
import type { LocalIngressDiagnostics } from '../node/local-ingress.ts'
import { dnsHints } from './check.ts'
import { formatLogLine } from './logs.ts'
import { filterByHost } from './read-ingress.ts'

const NO_NODES = {
  taskAccess: { self: () => undefined, find: async () => undefined },
  ingress: {} as LocalIngressDiagnostics,
  swarm: {} as Parameters<typeof ingressApi>[0]['swarm'],
}

test('ingress ls and inspect show the routes of services', async () => {
  const backends = fakeBackends()
  const isOn = { annotations: { name: 'default', labels: { [HTTP_INGRESS]: 'true' } } }
  backends.control.init(make('ClusterSpec', isOn))
  const labels = { 'shoal.http': 'app.example.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
  await backends.control.create('service', make('ServiceSpec', { annotations: { name: 'web', labels } }))
  const broken = { 'shoal.http': 'a b' }
  await backends.control.create('service', make('ServiceSpec', { annotations: { name: 'bad', labels: broken } }))
  const { routes } = ingressApi({ ...NO_NODES, control: backends.control, clock: new SystemClock() })
  await using api = await startApi(backends, routes)
  const list = await runLine(['ingress', 'ls'], api)
  assert.match(list.stdout, /^app\.example\.test +\/ +web +1\/1 +off +ready$/m)
  assert.match(list.stdout, /^- +- +bad +- +- +invalid labels$/m)
  assert.match(list.stderr, /shoal ingress check/)
  const inspected = await runLine(['ingress', 'inspect', 'App.example.test'], api)
  const [part] = JSON.parse(inspected.stdout) as readonly IngressStatus[]
  assert.deepEqual([part?.Routes.length, part?.Problems], [1, []])
  const unknown = await runLine(['ingress', 'inspect', 'apps.example.test'], api)
  assert.deepEqual([unknown.status, /did you mean app\.example\.test/.test(unknown.stderr)], [1, true])
})

const NODES = [{ Hostname: 'h1', Addr: '192.0.2.1', State: 'ready', Problem: '' }]

test('names that lead to no node are hints, and silent name servers are none', async () => {
  const answers: Readonly<Record<string, readonly string[] | undefined>> = {
    'here.example.test': ['192.0.2.1'],
    'away.example.test': ['192.0.2.9'],
    'none.example.test': [],
    'silent.example.test': undefined,
  }
  const hints = await dnsHints(['*.example.test', ...Object.keys(answers)], NODES, async host => answers[host])
  assert.deepEqual(
    hints.map(({ Level, Message }) => `${Level}: ${Message}`),
    [
      'hint: away.example.test leads to 192.0.2.9, which is not a node',
      'hint: none.example.test has no address in DNS',
    ],
  )
})

test('a name without routes of its own is served by those of a wildcard', () => {
  const route = { Path: '/', IsExact: false, Service: 's', Port: 80, Protocol: 'http', TLS: 'off', Redirect: false }
  const rest = { ...route, Middlewares: [], RunningTasks: 1, DesiredTasks: 1, State: 'ready' } as const
  const Routes = ['*.example.test', 'app.example.test'].map(Host => ({ Host, ...rest }))
  const ingress: IngressStatus = { IsOn: true, Authority: '', Routes, Certificates: [], Nodes: NODES, Problems: [] }
  const servedBy = (host: string): readonly string[] => filterByHost(ingress, host).Routes.map(({ Host }) => Host)
  assert.deepEqual(servedBy('app.example.test'), ['app.example.test'])
  assert.deepEqual(servedBy('other.example.test'), ['*.example.test'])
  assert.deepEqual(servedBy('a.other.example.test'), [])
})

test('what a client has sent stays one field of one line of the log', () => {
  const entry = { Time: 'T', Node: 'h1', Client: '::1', Method: '', Status: 502, Bytes: 1, DurationMs: 2, Retries: 1 }
  const rest = { Service: 'web', Task: '', TaskAddr: '', TerminationState: 'SH', Reason: 'closed' }
  assert.equal(
    formatLogLine({ ...entry, ...rest, Host: 'a 200', Path: '/\n\x1b[2J\x9b\u202e' }),
    String.raw`T h1 ::1 - a%20200/%0A\u001b[2J\u009b\u202e 502 1B 2ms web (closed, 1 retry)`,
  )
})
