import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { test } from 'node:test'
import { connectFirst } from './connect-first.ts'
import { proxyFor } from '../../../src/system/proxy-rules.ts'

test('a connection uses the first address that answers', async () => {
  await using server = createServer(socket => socket.end('hello')).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const other = { address: '::1', family: 6 }
  const dead = { address: '127.0.0.2', family: 4 }
  const good = { address: '127.0.0.1', family: 4 }
  const socket = await connectFirst([other, dead, good], port, 5000)
  assert.equal(String((await once(socket, 'data'))[0]), 'hello')
  socket.destroy()
  await assert.rejects(connectFirst([other, dead], port, 5000), { code: 'ECONNREFUSED' })
  await assert.rejects(connectFirst([], port, 5000), /no address/)
})

test('NO_PROXY is interpreted as by Go programs', () => {
  const proxies = { http: 'http://proxy:1', https: 'proxy:2' }
  const isDirect = (url: string, none: string): boolean => proxyFor(new URL(url), { ...proxies, none }) === undefined
  assert.equal(proxyFor(new URL('https://a.test'), proxies), 'http://proxy:2')
  assert.equal(proxyFor(new URL('http://a.test'), proxies), 'http://proxy:1')
  const direct = [
    ['https://10.1.2.3:5000', '10.0.0.0/8'],
    ['https://[2001:db8::5]', '192.0.2.1, 2001:db8::/32'],
    ['https://reg.corp.test', 'corp.test'],
    ['https://corp.test', 'corp.test'],
    ['https://reg.corp.test', '.corp.test'],
    ['https://reg.corp.test', '*.Corp.test'],
    ['https://reg.test:5000', 'reg.test:5000'],
    ['https://192.0.2.1', '192.0.2.1'],
    ['https://any.test', 'x,*'],
    ['http://127.0.0.9:5000', ''],
    ['http://localhost:5000', ''],
    ['http://[::1]:5000', ''],
  ] as const
  for (const [url, none] of direct) assert.ok(isDirect(url, none), `${url} ${none}`)
  const proxied = [
    ['https://11.1.2.3', '10.0.0.0/8'],
    ['https://corp.test', '.corp.test'],
    ['https://mycorp.test', 'corp.test'],
    ['https://reg.test:5000', 'reg.test:5001'],
    ['https://10.test', '10.0.0.0/8'],
    ['https://10.1.2.3', '10.0.0.0/99'],
  ] as const
  for (const [url, none] of proxied) assert.ok(!isDirect(url, none), `${url} ${none}`)
})
