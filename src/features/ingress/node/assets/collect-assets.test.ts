import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { connect, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { SystemClock } from '../../../../platform/clock/system-clock.ts'
import { AssetStore, type AssetVersion } from './asset-store.ts'
import { collectAssets } from './collect-assets.ts'
import type { FoundFolder } from './find-assets.ts'

const clock = new SystemClock()

const folderWith = (path: string, ...names: readonly string[]): FoundFolder => ({
  path,
  files: names.map(name => ({ name, bytes: 4 })),
})

async function collect(
  t: TestContext,
  found: readonly FoundFolder[],
  application: RequestListener,
): Promise<{ readonly version: AssetVersion; readonly store: AssetStore }> {
  const server = createServer(application).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const store = new AssetStore(mkdtempSync(join(tmpdir(), 'shoal-assets-')))
  t.after(() => rmSync(store.folder, { recursive: true }))
  const open = () => connect((server.address() as AddressInfo).port, '127.0.0.1')
  const sources = [{ host: 'shop.test', path: '/', port: 80, protocol: 'http', connect: open } as const]
  try {
    return { ...(await collectAssets(found, { sources, isNamed: false }, { store, clock }, t.signal)), store }
  } finally {
    server.close()
  }
}

test('only what a stranger gets is kept, and without its cookies', async t => {
  const found = [folderWith('/app/dist', 'a.js', 'index.js', 'login.js', 'office.js', 'own.js', 'page.js')]
  const { version, store } = await collect(t, found, ({ url, headers }, response) => {
    if (url === '/login.js') response.writeHead(302, { location: '/login' })
    if (url === '/office.js' && headers['x-forwarded-for'] !== undefined) response.writeHead(403)
    if (url === '/own.js') response.setHeader('cache-control', 'private')
    if (url === '/page.js') response.setHeader('content-type', 'text/html')
    if (url === '/a.js') response.setHeader('set-cookie', 'id=1').setHeader('content-type', 'text/javascript')
    response.end(url === '/index.js' ? 'the index' : 'code')
  })
  assert.deepEqual(version.withheld, ['index.js', 'login.js', 'office.js', 'own.js', 'page.js'])
  const stored = version.files.map(({ digest }) => readFileSync(join(store.folder, digest), 'utf8'))
  assert.deepEqual(stored, ['content-type: text/javascript\n\ncode'])
})

test('an application gets few requests for files that it does not serve', async t => {
  let count = 0
  const found = Array.from({ length: 100 }, (_, at) => folderWith(`/app/lib/part${at}`, 'a.js', 'b.js'))
  const { version } = await collect(t, found, (_, response) => response.writeHead(404).end(String(count++)))
  assert.deepEqual([version.files.length, count], [0, 24])
})

test('a task that limits its rate of requests is asked again', async t => {
  let count = 0
  const { version } = await collect(t, [folderWith('/app/dist', 'a.js', 'b.js', 'c.js')], (_, response) =>
    response.writeHead(++count === 3 ? 503 : 200).end('code'),
  )
  assert.deepEqual([version.files.length, version.withheld], [3, []])
})

test('a file that some other sites may load can still be loaded by them', async t => {
  const { version, store } = await collect(t, [folderWith('/app/dist', 'a.js')], (_, response) =>
    response.setHeader('vary', 'Origin').end('code'),
  )
  assert.match(readFileSync(join(store.folder, version.files[0]?.digest ?? ''), 'utf8'), /allow-origin: \*\n/)
})

test('a version outlives the daemon, unless a power failure has cut one of its files short', async t => {
  const { version, store } = await collect(t, [folderWith('/app/dist', 'a.js')], (_, response) => response.end('code'))
  const id = store.add('web', version, 1)
  assert.deepEqual(new AssetStore(store.folder).version(id), version)
  truncateSync(join(store.folder, version.files[0]?.digest ?? ''))
  assert.deepEqual(new AssetStore(store.folder).kept, [])
})
