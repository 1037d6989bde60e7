import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, get, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { WebSocketServer, type WebSocket } from 'ws'
import { ask, offerLink, openSocket, signIn, writePage } from '../../../test/support/gate-client.ts'
import { ApiClient } from '../../client/api-client.ts'
import { CryptoRandom } from '../../platform/clock/crypto-random.ts'
import { openLocalGate } from './local-gate.ts'
import { findPageFolder } from './page-files.ts'

const folder = mkdtempSync(join(tmpdir(), 'shoal-gate-'))
const pageFolder = writePage(folder)
/** The requests that reached the daemon, which echoes bodies and messages. */
const passed: IncomingMessage[] = []
const daemon = createServer((incoming, response) => {
  passed.push(incoming)
  response.writeHead(200, { 'Set-Cookie': 'a=b', 'Access-Control-Allow-Origin': '*', 'Api-Version': '1.56' })
  if (incoming.url === '/events') response.write('first')
  else incoming.pipe(response)
}).listen(join(folder, 'api.sock'))
const sockets = new WebSocketServer({ server: daemon }).on('connection', (socket, incoming) => {
  passed.push(incoming)
  socket.on('message', data => socket.send(data))
})
const parts = { pageFolder, user: 'ada', random: new CryptoRandom(), port: 0 }
const gate = await openLocalGate({ ...parts, api: new ApiClient({ kind: 'unix', path: join(folder, 'api.sock') }) })
const link = gate.createLink()
const { Key: key } = await signIn(link)
after(async () => {
  await gate[Symbol.asyncDispose]()
  daemon.close().closeAllConnections()
  rmSync(folder, { recursive: true })
})

test('a link works once, and its token is no key', async () => {
  const fresh = gate.createLink()
  assert.equal((await ask(link, '/info', { key: new URL(fresh).hash.slice(1) })).status, 401)
  const { Name, Role } = await signIn(fresh)
  assert.deepEqual([Name, Role], ['ada', 'admin'])
  assert.equal((await offerLink(fresh)).status, 401)
  assert.equal((await offerLink(`${new URL(link).origin}/#${key}`)).status, 401)
})

test('signing out ends that session and its WebSockets, and no other', async () => {
  const { Key: own } = await signIn(gate.createLink())
  const closed = once(await openSocket(link, '/shoal/live', { key: own }), 'close')
  assert.equal((await ask(link, '/shoal/session', { key: own, method: 'DELETE' })).status, 204)
  await closed
  assert.equal((await ask(link, '/info', { key: own })).status, 401)
  assert.equal((await ask(link, '/info', { key })).status, 200)
})

test('a sign-in with a malformed or long body is refused', async () => {
  for (const body of ['', 'null', '{', '{"Token":1}', `{"Token":"${'x'.repeat(5000)}"}`])
    assert.equal((await ask(link, '/shoal/session', { body })).status, 400, body)
})

test('no request reaches the daemon without the key', async () => {
  const before = passed.length
  for (const options of [{}, { key: 'wrong' }, { headers: { cookie: `key=${key}` } }, { method: 'OPTIONS' }])
    assert.equal((await ask(link, `/v1.50/info?key=${key}`, options)).status, 401)
  for (const path of ['/private.txt', '/../page/private.txt', '/app.js/../info'])
    assert.equal((await ask(link, path)).status, 401)
  await assert.rejects(openSocket(link, '/shoal/live', {}), /401/)
  await assert.rejects(openSocket(link, '/shoal/live', { key: 'wrong' }), /401/)
  assert.equal(passed.length, before)
})

test('a request is passed on without key, origin and cookies, and its answer sets no cookie', async () => {
  const headers = { origin: new URL(link).origin, cookie: 'other=app' }
  const answer = await ask(link, '/v1.50/services/a%2Fb/update?version=3', { key, headers, body: { Name: 'web' } })
  assert.deepEqual([answer.text, answer.headers['api-version']], ['{"Name":"web"}', '1.56'])
  assert.deepEqual(
    [answer.headers['set-cookie'], answer.headers['access-control-allow-origin']],
    [undefined, undefined],
  )
  const { url, headers: seen } = passed.at(-1) as IncomingMessage
  assert.equal(url, '/v1.50/services/a%2Fb/update?version=3')
  assert.deepEqual([seen.authorization, seen.origin, seen.cookie], [undefined, undefined, undefined])
  assert.equal((await offerLink(gate.createLink())).headers['set-cookie'], undefined)
})

test('another host name is refused with 421, and a forwarded port is accepted', async () => {
  for (const host of ['rebound.example', `127.0.0.1.example:${gate.port}`, 'x@127.0.0.1'])
    for (const path of ['/', '/info']) assert.equal((await ask(link, path, { key, headers: { host } })).status, 421)
  await assert.rejects(openSocket(link, '/shoal/live', { key, headers: { host: 'rebound.example' } }), /421/)
  const headers = { host: 'localhost:8000', origin: 'http://localhost:8000' }
  assert.equal((await ask(link, '/info', { key, headers })).status, 200)
})

test('another origin is refused, even with the key', async () => {
  const fresh = gate.createLink()
  for (const origin of ['http://127.0.0.1:1', 'null', `https://127.0.0.1:${gate.port}`]) {
    assert.equal((await ask(link, '/info', { key, headers: { origin } })).status, 403)
    assert.equal((await offerLink(fresh, { headers: { origin } })).status, 403)
    await assert.rejects(openSocket(link, '/shoal/live', { key, origin }), /403/)
  }
  await signIn(fresh)
})

test('every answer has the strict policy, and only the terminal may be framed and write styles', async () => {
  for (const [path, options] of [['/'], ['/app.js'], ['/info'], ['/info', { key }]] as const) {
    const { headers } = await ask(link, path, options)
    assert.match(String(headers['content-security-policy']), /^default-src 'none'; .*frame-ancestors 'none'$/)
    assert.doesNotMatch(String(headers['content-security-policy']), /unsafe/)
    assert.equal(headers['x-content-type-options'], 'nosniff')
  }
  const policy = String((await ask(link, '/terminal.html')).headers['content-security-policy'])
  assert.match(policy, /script-src 'self'; .*style-src-elem 'self' 'unsafe-inline'; .*frame-ancestors 'self'$/)
})

test('files are compressed, and sent again only when they have changed', async () => {
  const { bytes, headers } = await ask(link, '/app.js', { headers: { 'accept-encoding': 'gzip, br' } })
  assert.equal(gunzipSync(bytes).toString(), (await ask(link, '/app.js')).text)
  const known = { headers: { 'if-none-match': headers.etag } }
  assert.equal((await ask(link, '/app.js', known)).status, 304)
  writeFileSync(join(pageFolder, 'app.js'), 'new')
  assert.equal((await ask(link, '/app.js', known)).text, 'new')
  assert.match((await ask(link, '/app.css')).text, /dashboard-not-built/)
})

test('a WebSocket is passed on without its key, and ends with either side', async () => {
  for (const closing of ['browser', 'daemon']) {
    const accepted = once(sockets, 'connection') as Promise<[WebSocket]>
    const socket = await openSocket(link, '/shoal/live', { key })
    assert.equal(socket.protocol, 'shoal')
    assert.doesNotMatch(JSON.stringify(passed.at(-1)?.headers), new RegExp(`${key}|origin`))
    socket.send('x'.repeat(300_000))
    assert.equal(String((await once(socket, 'message'))[0]).length, 300_000)
    const [far] = await accepted
    const [first, second] = closing === 'browser' ? [socket, far] : [far, socket]
    first.terminate()
    await once(second, 'close')
  }
})

test('a stream ends at the daemon when the browser leaves', async () => {
  const outgoing = get(new URL('/events', link), { headers: { authorization: `Bearer ${key}` } })
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage]
  await once(response, 'data')
  response.destroy()
  await once((passed.at(-1) as IncomingMessage).socket, 'close')
})

test('a missing daemon is a 503 that says so', async () => {
  await using lonely = await openLocalGate({ ...parts, api: new ApiClient({ kind: 'unix', path: `${folder}/none` }) })
  const fresh = lonely.createLink()
  const { status, text } = await ask(fresh, '/info', { key: (await signIn(fresh)).Key })
  assert.equal(status, 503)
  assert.match(text, /cannot-connect/)
})

test('the page is found beside each program of a package', () => {
  for (const program of ['deploy/bin/cli.cjs', 'bundle/src/daemon/main.js'])
    assert.equal(findPageFolder(join(folder, program)), join(folder, 'bundle/dashboard/page'))
})
