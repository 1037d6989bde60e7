/** What the proxy does when a task fails: a request is repeated once at most, and only if that is safe. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Agent, createServer, request, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { readWaitingRequests } from '../../../agent/haproxy/waiting-requests.ts'
import type { RawAccessLogLine } from '../../../src/features/ingress/node/proxy/access-log.ts'
import { statusOf } from '../../../src/features/ingress/node/proxy/read-access-log.ts'
import type { IngressBackend } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import type { HttpRoute } from '../../../src/api/swarm/http/http-route.ts'
import { dispose } from '../../support/dispose.ts'
import { LoopbackProxy, middlewaresOf, route, stateOf } from '../../support/loopback-proxy.ts'
import { overHttp2 } from '../../support/raw-requests.ts'
import { eventually } from '../../support/until.ts'

const TASKS = ['127.0.0.2', '127.0.0.3', '127.0.0.4', '127.0.0.5']
/** How often each path has arrived. */
const arrivals = new Map<string, number>()
const servers: Server[] = []
let proxy: LoopbackProxy

before(async () => {
  let port = 0
  for (const address of TASKS) {
    const server = createServer((got, answer) => {
      const { url = '', socket } = got
      const count = (arrivals.get(url) ?? 0) + 1
      arrivals.set(url, count)
      got.resume().on('end', () => {
        if (url.includes('once') && count > 1) answer.end('again')
        else if (url.startsWith('/close')) socket.destroy()
        else if (url.startsWith('/reset')) socket.resetAndDestroy()
        else if (url.startsWith('/last')) socket.end('HTTP/1.0 201 Created\r\n\r\nok')
        else if (!url.startsWith('/hang')) answer.end('ok')
      })
    })
    await once(server.listen(port, address), 'listening')
    port = (server.address() as AddressInfo).port
    servers.push(server)
  }
  const serve = (host: string, options: Partial<HttpRoute> = {}, addresses = TASKS): IngressBackend => ({
    ...{ serviceId: host, serviceName: host, addresses },
    route: route({ host, port, ...options }),
  })
  const refusing = ['127.0.0.6', '127.0.0.7', '127.0.0.8', '127.0.0.9', '127.0.0.10']
  proxy = await LoopbackProxy.start(
    stateOf([
      serve('a.test'),
      serve('filtered.test', { middlewares: middlewaresOf({ bodyMax: 100_000 }) }),
      serve('never.test', { transport: { retry: false } }),
      serve('impatient.test', { transport: { timeoutMs: 200 } }),
      serve('refusing.test', {}, refusing),
      serve('mostly-refusing.test', {}, [...refusing, '127.0.0.5']),
    ]),
  )
})
after(async () => {
  await dispose(proxy)
  for (const server of servers) server.close().closeAllConnections()
})

/** As the second request of a connection, for which HAProxy also reuses one to a task. */
async function onUsedConnection(host: string, method: string, path: string): Promise<number> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const send = async (options: object): Promise<number> => {
    const sent = request({ agent, host: '127.0.0.1', port: proxy.port, headers: { host }, ...options }).end()
    const [answer] = (await once(sent, 'response')) as [IncomingMessage]
    await text(answer)
    return answer.statusCode ?? 0
  }
  try {
    for (const _ of TASKS) await send({ path: '/' })
    return await send({ method, path })
  } finally {
    agent.destroy()
  }
}

const CLIENTS: Readonly<Record<string, (host: string, method: string, path: string) => Promise<number>>> = {
  new: async (host, method, path) => proxy.statusOf(`http://${host}${path}`, { method }),
  used: onUsedConnection,
  http2: async (host, method, path) =>
    (await overHttp2(proxy.port, host, { ':method': method, ':path': path }, method === 'GET' ? undefined : 'x'))
      .status,
}

for (const [client, send] of Object.entries(CLIENTS)) {
  const outcome = async (host: string, method: string, path: string): Promise<readonly unknown[]> => {
    const own = `${path}/${host}/${method}/${client}`
    return [await send(host, method, own), arrivals.get(own)]
  }
  for (const ending of ['/close', '/reset'])
    test(`${client} connection: after ${ending}, only a GET is sent again, and only once`, async () => {
      assert.deepEqual(await outcome('a.test', 'GET', `${ending}-once`), [200, 2])
      assert.deepEqual(await outcome('a.test', 'GET', ending), [502, 2])
      assert.deepEqual(await outcome('a.test', 'POST', ending), [502, 1])
      assert.deepEqual(await outcome('never.test', 'GET', ending), [502, 1])
    })

  test(`${client} connection: an answer that ends with the connection arrives`, async () => {
    for (let time = 0; time < 20; time++) assert.equal(await send('a.test', 'POST', '/last'), 201)
  })

  test(`${client} connection: a task that does not answer in time gives 504, and nothing is sent again`, async () => {
    for (const method of ['GET', 'POST']) assert.deepEqual(await outcome('impatient.test', method, '/hang'), [504, 1])
  })

  test(`${client} connection: a request passes tasks that refuse it, and gets 503 if all do`, async () => {
    assert.deepEqual(await outcome('mostly-refusing.test', 'POST', '/fine'), [200, 1])
    const path = `/refused/${client}`
    assert.equal(await send('refusing.test', 'POST', path), 503)
  })
}

test('a request ends at its task when the client leaves, and is not sent again', async () => {
  const sent = request({ host: '127.0.0.1', port: proxy.port, path: '/hang/left', headers: { host: 'a.test' } })
  sent.on('error', () => undefined).end()
  const [{ socket }] = (await Promise.any(servers.map(server => once(server, 'request')))) as [IncomingMessage]
  sent.destroy()
  await eventually('the task notices', 20_000, async () => socket.destroyed || undefined)
  await eventually('it is logged', 20_000, async () => {
    return (await proxy.control('show events access')).includes(String.raw`hang\/left`) || undefined
  })
  assert.equal(arrivals.get('/hang/left'), 1)
})

test('a POST waits once its body is complete, and is no error of the task when its client leaves', async () => {
  const headers = { host: 'a.test', 'content-length': 2 }
  const sent = request({ host: '127.0.0.1', port: proxy.port, method: 'POST', path: '/hang/posted', headers })
  sent.on('error', () => undefined).write('a')
  await eventually('it arrives', 20_000, async () => arrivals.get('/hang/posted'))
  const waiting = async () => readWaitingRequests({ run: async commands => proxy.control(commands.join(';')) })
  assert.deepEqual(await waiting(), [])
  sent.end('b')
  assert.equal((await eventually('it waits', 20_000, async () => (await waiting())[0])).service, 'a.test')
  sent.destroy()
  const line = await eventually('it is logged', 20_000, async () =>
    (await proxy.control('show events access')).split('\n').find(each => each.includes('posted')),
  )
  assert.equal(statusOf(JSON.parse(line) as RawAccessLogLine), 0)
})

test('requests that the proxy ends on a route with a filter leave no stream behind, and are logged', async () => {
  for (const method of ['GET', 'POST'])
    assert.equal(await proxy.statusOf('http://filtered.test/close', { method }), 502)
  const upload = { method: 'PUT', body: Buffer.alloc(300_000), headers: { 'transfer-encoding': 'chunked' } }
  await assert.rejects(proxy.received('http://filtered.test/', upload))
  await eventually('all have ended', 20_000, async () => {
    return !(await proxy.control('show sess')).includes('be=filtered') || undefined
  })
  const log = (await proxy.control('show events access')).split('\n').filter(line => line.includes('"filtered.test"'))
  assert.deepEqual(
    log.map(line => (JSON.parse(line) as { status: number }).status).sort((a, b) => a - b),
    [413, 502, 502],
  )
})

test('a task that has refused a connection gets requests again soon after it listens', async () => {
  const [server] = servers as [Server]
  const { address, port } = server.address() as AddressInfo
  let count = 0
  const askAll = async (): Promise<number> => {
    assert.equal(await onUsedConnection('a.test', 'GET', '/'), 200)
    return count
  }
  server.close().closeAllConnections()
  await askAll()
  await once(server.on('request', () => count++).listen(port, address), 'listening')
  await eventually('it gets a request', 30_000, async () => (await askAll()) || undefined)
})
