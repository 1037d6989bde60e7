/** What `shoal ingress check` makes of real applications behind a real HAProxy. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createH2Server } from 'node:http2'
import { createServer as createSecureServer } from 'node:https'
import { connect, createServer as createTcpServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { after, before, test } from 'node:test'
import type { IngressBackend } from '../../../../src/features/ingress/node/proxy/ingress-state.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { IngressProbeResult, IngressRoute } from '../../../../src/features/ingress/model.ts'
import { middlewareNames } from '../../../../src/api/swarm/http/route-parts.ts'
import { probeProblems } from '../../../../src/features/ingress/api/probe-problems.ts'
import { probeRoutes } from '../../../../src/features/ingress/node/probe-routes.ts'
import { SystemClock } from '../../../../src/platform/clock/system-clock.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { dispose } from '../../../support/dispose.ts'
import { EchoTask, LoopbackProxy, stateOf } from '../../../support/loopback-proxy.ts'

const GUARD = { allow: ['192.0.2.1'] }
const PEM = certificatePair('secure.test')
const servers: Server[] = []
const sockets: Socket[] = []
const requested: string[] = []
let backends: readonly IngressBackend[]
let echo: EchoTask
let proxy: LoopbackProxy
let elsewhere: number

const APPLICATION: RequestListener = ({ headers: { host, cookie }, url }, answer) => {
  requested.push(`${host} ${url}`)
  const redirect = (location: string): void => void answer.writeHead(302, { location, 'set-cookie': 'seen=1' }).end()
  if (host === 'failing.test' || url === '/login') answer.writeHead(500).end()
  else if (host === 'missing.test') answer.writeHead(404).end()
  else if (host === 'loop.test') redirect('/')
  else if (host === 'login.test') redirect('/login')
  else if (host === 'cookie.test' && cookie === undefined) redirect('/')
  else if (host === 'away.test') redirect(`http://127.0.0.1:${elsewhere}/?token=secret`)
  else if (host === 'stream.test') answer.write('data: 1\n\n')
  else if (host !== 'hanging.test') answer.end()
}

async function portOf(server: Server): Promise<number> {
  servers.push(server.on('connection', (socket: Socket) => sockets.push(socket.on('error', () => undefined))))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

before(async () => {
  echo = await EchoTask.start('echo')
  const port = await portOf(createServer(APPLICATION))
  const https = await portOf(createSecureServer({ key: PEM, cert: PEM }, APPLICATION))
  const h2c = await portOf(createH2Server((_, answer) => answer.end()).on('sessionError', () => undefined))
  const other = await portOf(createTcpServer(socket => socket.end('-ERR unknown command\r\n')))
  elsewhere = await portOf(createServer(APPLICATION))
  const own = ['failing', 'missing', 'loop', 'login', 'cookie', 'away', 'stream', 'hanging']
  backends = [
    ...own.map(name => echo.serve(`${name}.test`, {}, { port })),
    echo.serve('secure.test', {}, { tls: 'auto', redirect: true }),
    echo.serve('guarded.test', GUARD, { port }),
    echo.serve('guarded-tls.test', GUARD, { port: https, protocol: 'https' }),
    echo.serve('guarded-h2c.test', GUARD, { port: h2c, protocol: 'h2c' }),
    // Its only listener is on 127.0.0.1.
    echo.serve('half.test', {}, { addresses: ['127.0.0.1', '127.0.0.2'] }),
    echo.serve('tls.test', {}, { port: https }),
    echo.serve('hidden-tls.test', GUARD, { port: https }),
    echo.serve('h2c.test', {}, { port: h2c }),
    echo.serve('not-tls.test', {}, { protocol: 'https' }),
    echo.serve('not-h2c.test', {}, { protocol: 'h2c' }),
    echo.serve('other.test', {}, { port: other }),
    echo.serve('closed.test', { auth: { secret: 'missing' } }),
  ]
  proxy = await LoopbackProxy.start(stateOf(backends, { certificates: new Map([['secure.test', PEM]]) }))
})
after(async () => {
  for (const socket of sockets) socket.destroy()
  for (const server of servers) server.close()
  await dispose(proxy)
  await dispose(echo)
})

/** @returns the answer, and its problems as the command prints them */
async function check(
  name: string,
  { through = proxy, proxyProtocol = [] as readonly string[], timeoutMs = 60_000, host = `${name}.test` } = {},
): Promise<IngressProbeResult & { readonly said: string }> {
  const { route, addresses, serviceName: service } = backends.find(each => each.route.host === `${name}.test`)!
  const table = make('NetworkTable', {
    services: [make('NetworkService', { name: service, backends: addresses })],
    endpoints: addresses.map((address, at) =>
      make('NetworkEndpoint', { address, taskId: address, names: [`task${at + 1}`] }),
    ),
    httpIngress: make('HttpIngress', { proxyProtocol }),
  })
  const url = `${route.tls === 'off' ? 'http' : 'https'}://${host}/`
  const request = {
    routes: [{ url, service, port: route.port, protocol: route.protocol }],
    connectsOnly: false,
    turn: 0,
  }
  const open = (address: string, port: number): Socket => connect(port, address)
  const ports = { http: through.port, https: through.port + 1 }
  const parts = { table: () => table, open, proxy: ports, clock: new SystemClock(), timeoutMs }
  for await (const result of probeRoutes(request, parts, new AbortController().signal)) {
    const answer = { ...result, Node: 'h1', URL: url, Service: service }
    const shown = { Host: host, Service: service, Port: route.port, Protocol: route.protocol, State: 'ready' }
    const finding = { route: { ...shown, Middlewares: middlewareNames(route) } as IngressRoute, answer }
    const problems = probeProblems([finding], { services: [], listeners: new Map() })
    return { ...answer, said: problems.map(({ Message, Remedy }) => `${Message}: ${Remedy}`).join('\n') }
  }
  throw new Error('no result')
}

test('a missing page, a guard, an endless body and a redirect that ends are no faults', async () => {
  const expected = { missing: 404, stream: 200, cookie: 302, guarded: 403, 'guarded-tls': 403, 'guarded-h2c': 403 }
  for (const [name, status] of Object.entries(expected)) {
    const { Status, Task, said } = await check(name)
    assert.deepEqual([Status, Task, said], [status, status === 403 ? '' : 'task1', ''], name)
  }
  assert.deepEqual(
    requested.filter(line => line.startsWith('guarded')),
    ['guarded.test *'],
  )
})

test('the certificate is shown, and only the check learns the address of the task', async () => {
  const { Status, Certificate, said } = await check('secure')
  assert.deepEqual(
    [Status, said, { ...Certificate, NotAfter: '' }],
    [200, '', { Issuer: 'secure.test', NotAfter: '', CoversHost: true, IsTrusted: false }],
  )
  assert.equal((await proxy.fetch('https://secure.test/')).headers['shoal-task'], undefined)
})

test('a redirect to another server is shown without its query, and not followed', async () => {
  const { Redirects, said } = await check('away')
  assert.deepEqual([Redirects, said], [{ URLs: [`http://127.0.0.1:${elsewhere}/`], Status: 0, IsLoop: false }, ''])
  assert.ok(!requested.some(line => line.includes('token')))
})

test('each fault is told apart, with its remedy', async () => {
  const expected = {
    failing: /got 500 from the application.*shoal service logs failing\.test/,
    login: /redirects to http:\/\/login\.test\/login, which got 500/,
    loop: /redirects in a loop.*X-Forwarded-Proto/,
    half: /refuse connections on port \d+ \(task2; through h1\)/,
    tls: /speak https on port \d+, but the route says http.*scheme=https/,
    'hidden-tls': /speak https on port/,
    h2c: /speak h2c on port \d+, but the route says http/,
    'not-tls': /speak http on port \d+, but the route says https/,
    'not-h2c': /speak http on port \d+, but the route says h2c/,
    other: /do not answer in http, https or h2c/,
    closed: /got 503 from the proxy: This address cannot be served/,
  }
  await Promise.all(
    Object.entries(expected).map(async ([name, pattern]) => assert.match((await check(name)).said, pattern)),
  )
  assert.match((await check('hanging', { timeoutMs: 200 })).said, /timed out: no answer within 0\.2 s/)
  assert.match(
    (await check('missing', { host: 'unknown.test' })).said,
    /404 from the proxy, which does not have the route/,
  )
})

test('a proxy that expects the PROXY protocol from this host gets it', async () => {
  const proxyProtocol = ['127.0.0.0/8']
  const state = stateOf(backends, { certificates: new Map([['secure.test', PEM]]), proxyProtocol })
  await using through = await LoopbackProxy.start(state)
  for (const name of ['secure', 'stream']) assert.equal((await check(name, { through, proxyProtocol })).Task, 'task1')
})
