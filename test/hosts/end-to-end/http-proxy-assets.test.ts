/** The real HAProxy answers requests for kept assets from its root directory. */
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { AssetStore } from '../../../src/features/ingress/node/assets/asset-store.ts'
import { assetMapLines } from '../../../src/features/ingress/node/proxy/asset-rules.ts'
import { EchoTask, LoopbackProxy, stateOf, type Settings } from '../../support/loopback-proxy.ts'

const LARGE = '0123456789'.repeat(800_000)
const HEAD = 'cache-control: immutable\ncontent-type: text/javascript\n\n'
const FILES = { '/old.js': 'old', '/[id] é+.js': 'odd', '/large.js': LARGE, '/empty.js': '' }

/** app.test has the kept files, and other.test has none. */
async function start(t: TestContext, task: EchoTask, settings: Settings = {}): Promise<LoopbackProxy> {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-assets-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const store = new AssetStore(join(folder, 'kept'))
  const files = Object.entries(FILES).map(([path, text]) => ({
    ...{ path, port: task.port },
    ...store.putFile(Buffer.from(HEAD + text)),
  }))
  const lost = { path: '/lost.js', port: task.port, digest: '0'.repeat(64), bytes: 1 }
  const app = task.serve('app.test', settings)
  const services = new Map([[app.serviceId, { lines: assetMapLines(app.serviceId, [...files, lost]) }]])
  return LoopbackProxy.start(stateOf([app, task.serve('other.test')], { assets: { folder: store.folder, services } }))
}

test('kept files arrive whole, with their headers, however a browser spells their paths', async t => {
  await using task = await EchoTask.start('new')
  await using proxy = await start(t, task)
  const paths = { '/old.js?v=1': 'old', '/%5Bid%5D%20%C3%A9+.js': 'odd', '/large.js': LARGE, '/empty.js': '' }
  for (const [path, text] of Object.entries(paths)) {
    const { status, headers, body } = await proxy.fetch(`http://app.test${path}`)
    assert.deepEqual([status, headers['content-type'], headers['cache-control']], [200, 'text/javascript', 'immutable'])
    assert(body === text, path)
  }
  const { headers, body } = await proxy.fetch('http://app.test/old.js', { method: 'HEAD' })
  assert.deepEqual([headers['content-length'], body], ['3', ''])
  assert.equal(await proxy.statusOf('http://app.test/lost.js'), 404)
})

test('other paths, methods and services go to the tasks', async t => {
  await using task = await EchoTask.start('new')
  await using proxy = await start(t, task)
  for (const url of ['http://app.test/new.js', 'http://app.test/old.js%00', 'http://other.test/old.js'])
    assert.equal((await proxy.received(url)).task, 'new')
  assert.equal((await proxy.received('http://app.test/old.js', { method: 'POST' })).task, 'new')
})

test("a route's prefix, compression and login apply to kept files", async t => {
  await using task = await EchoTask.start('new')
  await using proxy = await start(t, task, { strip: ['/shop'], compress: ['text/javascript'] })
  assert.equal((await proxy.fetch('http://app.test/shop/old.js')).body, 'old')
  const { headers } = await proxy.fetch('http://app.test/large.js', { headers: { 'accept-encoding': 'gzip' } })
  assert.equal(headers['content-encoding'], 'gzip')
  await using guarded = await start(t, task, { auth: { users: [`ada:{SHA}${hash('sha1', 'secret', 'base64')}`] } })
  assert.equal(await guarded.statusOf('http://app.test/old.js'), 401)
  const authorization = `Basic ${btoa('ada:secret')}`
  assert.equal((await guarded.fetch('http://app.test/old.js', { headers: { authorization } })).body, 'old')
})

test('clients that stop reading hold no file open', async t => {
  await using task = await EchoTask.start('new')
  await using proxy = await start(t, task)
  const [, pid = ''] = /^Pid: (\d+)/m.exec(await proxy.control('show info')) ?? []
  const openFiles = (): number => readdirSync(`/proc/${pid}/fd`).length
  const earlier = openFiles()
  const clients = Array.from({ length: 20 }, () => connect(proxy.port, '127.0.0.1'))
  for (const client of clients) client.write('GET /large.js HTTP/1.1\r\nHost: app.test\r\n\r\n')
  await Promise.all(clients.map(client => once(client, 'readable')))
  assert(openFiles() < earlier + 1.5 * clients.length)
  for (const client of clients) client.destroy()
})
