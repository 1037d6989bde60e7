import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import { connect, type AddressInfo, type Socket } from 'node:net'
import { after, test } from 'node:test'
import type { AddressProbe } from '../../../api/generated/addresses.ts'
import type { HttpRoute } from '../../../api/swarm/http/http-route.ts'
import type { HttpStep } from '../../../api/swarm/http/http-step.ts'
import { routeKey } from '../../../api/swarm/http/route-conflicts.ts'
import { SystemClock } from '../../../platform/clock/system-clock.ts'
import { probeAddresses } from './probe-addresses.ts'
import { TASK_HEADER } from './proxy/access-log.ts'
import type { DesiredProxyState } from './proxy/ingress-state.ts'

const requests: IncomingMessage[] = []
/** Stands in for the proxy. The path names who answers, and the status. */
const proxy = createServer((request, response) => {
  requests.push(request)
  const [, who, status] = request.url?.split('/') ?? []
  response
    .writeHead(Number(status), { location: '/next', ...(who === 'task' && { [TASK_HEADER]: '10.0.0.5:80' }) })
    .end()
})
await once(proxy.listen(0, '127.0.0.1'), 'listening')
const { port } = proxy.address() as AddressInfo
after(() => proxy.close())

const opened: string[] = []
function open(address: string, to: number): Socket {
  opened.push(address)
  return connect(to, address.startsWith('127.') ? address : '127.0.0.1')
}

const routeTo = (path: string, ...steps: readonly HttpStep[]): HttpRoute => ({
  ...{ host: 'shop.test', path, port, protocol: 'http', tls: 'off', redirect: false },
  middlewares: { steps },
})

async function probe(asked: AddressProbe, routes: Readonly<Record<string, HttpRoute>> = {}): Promise<string> {
  const backends = Object.entries(routes).map(([serviceId, route]) => ({ serviceId, route, addresses: ['127.0.0.1'] }))
  const state = { backends, certificates: new Map(), proxyProtocol: [] } as unknown as DesiredProxyState
  const deps = {
    controller: { state, problem: undefined },
    proxy: { http: port, https: port },
    open,
    host: { addresses: () => [], open },
    portProblem: async () => undefined,
    ...{ forwardsPorts: true, defaultHostIp: '', clock: new SystemClock() },
  }
  requests.length = 0
  const [seen] = await probeAddresses({ probes: [asked], nodeAddress: '' }, deps, new AbortController().signal)
  return `${seen?.state} ${seen?.note}`.trim()
}

const request = async (route: HttpRoute, served: Readonly<Record<string, HttpRoute>> = { web: route }) =>
  probe({ route: { serviceId: 'web', key: routeKey(route), port: route.port, protocol: route.protocol } }, served)

test("any status of the application is an answer, and the proxy's own errors are not", async () => {
  for (const status of [302, 401, 404, 503]) {
    assert.equal(await request(routeTo(`/task/${status}`)), 'answered')
    assert.deepEqual(
      requests.map(({ method, headers }) => [method, headers.host, headers.authorization, headers.cookie]),
      [['GET', 'shop.test', undefined, undefined]],
    )
  }
  for (const status of [404, 502, 503])
    assert.equal(await request(routeTo(`/proxy/${status}`)), `silent the proxy answers ${status}`)
})

test('an answer that a label asks of the proxy is told apart, and so is a missing certificate', async () => {
  assert.equal(await request(routeTo('/proxy/401')), 'guarded the proxy answers 401')
  const allow = { kind: 'allow', addresses: [], status: 404 } as const
  assert.equal(await request(routeTo('/proxy/404', allow)), 'guarded the proxy answers 404')
  assert.equal(await request({ ...routeTo('/task/200'), tls: 'auto' }), 'plain')
})

test('a route that the proxy answers itself is silent if its task has another port', async () => {
  const closed = createServer()
  await once(closed.listen(0, '127.0.0.1'), 'listening')
  const route = { ...routeTo('/proxy/403'), port: (closed.address() as AddressInfo).port }
  await once(closed.close(), 'close')
  assert.equal(await request(route), `silent its task refuses connections on port ${route.port}`)
})

test('no request is sent that could reach another service, or follow an outdated route', async () => {
  const route = routeTo('/task/200')
  const expect = async (result: Promise<string>, text: string): Promise<void> =>
    assert.deepEqual([await result, requests.length], [text, 0])
  const guarded = routeTo(route.path, { kind: 'forwardAuth', address: 'http://auth/' } as HttpStep)
  await expect(request(guarded), 'unchecked it has forward authentication')
  await expect(request(route, { other: route }), 'unchecked another service has the route')
  const shadowed = { web: route, other: { ...route, exact: true } }
  await expect(request(route, shadowed), 'unchecked another service shares the route')
  await expect(request(route, { web: { ...route, port: 81 } }), 'silent the proxy does not have the route')
})

test("a port is tried only at the node's own addresses", async () => {
  const at = async (...hostIps: readonly string[]) => probe({ port: { port, hostIps, isOfHost: false } })
  opened.length = 0
  assert.equal(await at('192.0.2.1'), 'unchecked not an address of the node')
  assert.deepEqual(opened, [])
  assert.equal(await at(), 'answered')
  assert.equal(await at('::1'), 'unchecked IPv6 only')
  assert.equal(await at('127.0.0.2'), 'silent connection refused')
})
