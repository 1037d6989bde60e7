/** The client's address behind a load balancer, by the real HAProxy on the loopback interface. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import type { DesiredProxyState } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import { certificatePair } from '../../support/certificate-pair.ts'
import { dispose } from '../../support/dispose.ts'
import { EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'

const HOST = 'a.test'
const BALANCER = '127.0.0.9'
let task: EchoTask
before(async () => {
  task = await EchoTask.start('one')
})
after(async () => {
  await dispose(task)
})

async function proxyWith(settings: Partial<DesiredProxyState>): Promise<LoopbackProxy> {
  const backends = [task.serve(HOST, {}, { tls: 'auto' }), task.serve('office.test', { allow: ['192.0.2.0/24'] })]
  return LoopbackProxy.start(stateOf(backends, { certificates: new Map([[HOST, certificatePair(HOST)]]), ...settings }))
}

/** Sends requests with these headers on one connection; returns the X-Forwarded-For that the task got for each. */
async function clientsSeen(
  port: number,
  how: { readonly from: string; readonly first?: string; readonly isSecure?: boolean },
  ...headers: readonly string[]
): Promise<readonly string[]> {
  const socket = connect({ host: '127.0.0.1', port, localAddress: how.from })
  await once(socket, 'connect')
  await new Promise(resolve => socket.write(how.first ?? '', resolve))
  const stream = how.isSecure ? connectTls({ socket, servername: HOST, rejectUnauthorized: false }) : socket
  for (const [at, header] of headers.entries())
    stream.write(
      `GET / HTTP/1.1\r\nHost: ${HOST}\r\n${header}\r\n${at === headers.length - 1 ? 'Connection: close\r\n' : ''}\r\n`,
    )
  return [...(await text(stream)).matchAll(/"x-forwarded-for":"([^"]*)"/g)].map(([, address = '']) => address)
}

test('X-Forwarded-For counts from trusted proxies alone, read from the right, for each request', async () => {
  await using proxy = await proxyWith({ trustedProxies: [BALANCER, '10.0.0.0/8'] })
  const headers = [
    'X-Forwarded-For: 192.0.2.1',
    'X-Forwarded-For: 198.51.100.66, 192.0.2.2, 10.1.1.1',
    'X-Forwarded-For: 2001:db8::1',
    'X-Forwarded-For: junk',
  ]
  assert.deepEqual(await clientsSeen(proxy.port, { from: BALANCER }, ...headers), [
    '192.0.2.1',
    '192.0.2.2',
    '2001:db8::1',
    BALANCER,
  ])
  assert.deepEqual(await clientsSeen(proxy.port, { from: '127.0.0.8' }, 'X-Forwarded-For: 192.0.2.1'), ['127.0.0.8'])
})

test('allow lists and tasks see the client and the protocol that a trusted proxy names', async () => {
  await using proxy = await proxyWith({ trustedProxies: ['127.0.0.1'] })
  const from = (address: string): object => ({ headers: { 'x-forwarded-for': address, 'x-forwarded-proto': 'https' } })
  assert.equal(await proxy.statusOf('http://office.test/', from('198.51.100.1')), 403)
  const { headers } = await proxy.received('http://office.test/', from('192.0.2.1'))
  assert.deepEqual([headers['x-forwarded-proto'], headers['x-forwarded-port']], ['https', '443'])
})

for (const tlsAlpn of [false, true])
  test(`the PROXY protocol names the client, ${tlsAlpn ? 'with' : 'without'} the stage for TLS-ALPN-01`, async () => {
    await using proxy = await proxyWith({ proxyProtocol: [BALANCER], tlsAlpn })
    const first = 'PROXY TCP4 192.0.2.7 192.0.2.80 40000 443\r\n'
    const seen = async (port: number, how: Parameters<typeof clientsSeen>[1]): Promise<readonly string[]> =>
      clientsSeen(port, how, 'Accept: */*')
    assert.deepEqual(await seen(proxy.port, { from: BALANCER, first }), ['192.0.2.7'])
    assert.deepEqual(await seen(proxy.port + 1, { from: BALANCER, first, isSecure: true }), ['192.0.2.7'])
    assert.deepEqual(await seen(proxy.port + 1, { from: '127.0.0.8', isSecure: true }), ['127.0.0.8'])
    assert.deepEqual(await seen(proxy.port, { from: '127.0.0.8', first }), [])
  })

test('HTTPS that a trusted proxy has ended is served without a redirect, and with its headers', async () => {
  const secure = { tls: 'auto', redirect: true } as const
  const users = [`ada:{SHA}${createHash('sha1').update('one').digest('base64')}`]
  const backends = [task.serve(HOST, {}, secure), task.serve('login.test', { auth: { users } }, secure)]
  const certificates = new Map([[HOST, certificatePair(HOST)]])
  const headers = { 'x-forwarded-proto': 'https', 'x-forwarded-host': 'shop.test', 'x-forwarded-user': 'ada' }
  await using trusting = await LoopbackProxy.start(stateOf(backends, { certificates, trustedProxies: ['127.0.0.1'] }))
  const got = (await trusting.received(`http://${HOST}/`, { headers })).headers
  assert.deepEqual(Object.fromEntries(Object.keys(headers).map(name => [name, got[name]])), headers)
  assert.equal(await trusting.statusOf('http://login.test/', { headers }), 401)
  assert.equal(await trusting.statusOf(`http://${HOST}/`), 308)
  const withoutName = connectTls({ host: '127.0.0.1', port: trusting.port + 1, rejectUnauthorized: false })
  withoutName.write(`GET / HTTP/1.1\r\nHost: ${HOST}\r\nConnection: close\r\n\r\n`)
  assert.match(await text(withoutName), /^HTTP\/1.1 200/)
  await using others = await LoopbackProxy.start(stateOf(backends, { certificates, trustedProxies: [BALANCER] }))
  assert.equal(await others.statusOf(`http://${HOST}/`, { headers }), 308)
  assert.equal((await others.received(`https://${HOST}/`, { headers })).headers['x-forwarded-user'], undefined)
})
