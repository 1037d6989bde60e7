import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { test } from 'node:test'
import { certificatePair } from '../../../test/support/certificate-pair.ts'
import { fakeBackends } from '../../../test/support/fake-backends.ts'
import { ask, offerLink, openSocket, signIn } from '../../../test/support/gate-client.ts'
import { make } from '../../api/codec/codec.ts'
import type { Role } from '../../api/dashboard/access.ts'
import { createApiServer } from '../../http/api-server.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { signGrant, type Grant } from './grants.ts'
import { TeamSessions } from './team-sessions.ts'
import { TeamGate } from './team-gate.ts'

const HOUR_MS = 3_600_000
const KEY = Buffer.alloc(32, 1)
const pem = Buffer.from(certificatePair('localhost'))
const TLS = { ca: pem, family: 4 } as const

const stateWith = (key: Uint8Array) => make('AccessState', { key, tokens: [{ id: 'i1' }] })

async function startGate() {
  const clock = new FakeClock()
  const sessions = new TeamSessions(clock)
  sessions.use(stateWith(KEY))
  const parts = { logger: new MemoryLogger(), clock: new SystemClock(), random: new SeededRandom(1), version: '0' }
  const api = createApiServer({ ...parts, backends: fakeBackends() })
  const team = new TeamGate(
    { cert: pem, key: pem },
    {
      sessions,
      pageFolder: '/nowhere',
      pass: (incoming, response, { name, role }) =>
        api.serve(incoming, response, { role, via: 'dashboard', name: () => name }),
    },
  )
  const port = await team.gate.listen('127.0.0.1', 0)
  const origin = `https://${team.nameForLinks(['0.0.0.0']) ?? ''}:${port}`
  return {
    clock,
    sessions,
    invite: (role: Role, key: Uint8Array = KEY, more: Partial<Grant> = { ids: ['i1'] }) =>
      `${origin}/#${signGrant(key, 'link', { name: 'ada', role, untilMs: clock.nowMs() + HOUR_MS, ...more })}`,
    [Symbol.asyncDispose]: async () => {
      await team.gate[Symbol.asyncDispose]()
      await api[Symbol.asyncDispose]()
    },
  }
}

test("an invitation gives its name and role, by TLS under the certificate's name alone", async () => {
  await using gate = await startGate()
  const link = gate.invite('viewer')
  const { Key: key, Name, Role } = await signIn(link, TLS)
  assert.deepEqual([Name, Role], ['ada', 'viewer'])
  assert.equal((await ask(link, '/containers/json', { ...TLS, key })).status, 200)
  assert.equal((await ask(link, '/swarm', { ...TLS, key })).status, 403)
  await assert.rejects(openSocket(link, '/containers/web/attach/ws', { ...TLS, key }), /403/)
  const elsewhere = { ...TLS, key, servername: 'localhost', headers: { host: 'rebound.example' } }
  assert.equal((await ask(link, '/info', elsewhere)).status, 421)
  await assert.rejects(ask(link.replace('https', 'http'), '/info', { family: 4, key }))
})

test('a changed or foreign invitation is refused, and a token is no key', async () => {
  await using gate = await startGate()
  const [viewer, admin] = [gate.invite('viewer'), gate.invite('admin')]
  const promoted = admin.replace(/[^.]*$/, viewer.split('.').at(-1) ?? '')
  for (const link of [promoted, admin.replace(/\.[^.]*$/, ''), gate.invite('admin', Buffer.alloc(32, 2))])
    assert.equal((await offerLink(link, TLS)).status, 401)
  assert.equal((await ask(admin, '/info', { ...TLS, key: new URL(admin).hash.slice(1) })).status, 401)
})

test('a cluster without a key accepts no invitation', async () => {
  await using gate = await startGate()
  gate.sessions.use(stateWith(new Uint8Array()))
  assert.equal((await offerLink(gate.invite('admin', new Uint8Array()), TLS)).status, 401)
})

test('a link of 0.1.0, which names no record, still works', async () => {
  await using gate = await startGate()
  const payload = Buffer.from(JSON.stringify(['ada', 'operator', gate.clock.nowMs() + HOUR_MS])).toString('base64url')
  const token = `${payload}.${createHmac('sha256', KEY).update(`link.${payload}`).digest('base64url')}`
  assert.equal((await signIn(gate.invite('viewer').replace(/#.*/, `#${token}`), TLS)).Role, 'operator')
})

test('the link of a single sign-on ends long before its session', async () => {
  await using gate = await startGate()
  const link = gate.invite('viewer', KEY, { linkUntilMs: gate.clock.nowMs() + 1_000 })
  const { Key: key } = await signIn(link, TLS)
  await gate.clock.advance(1_000)
  assert.deepEqual(
    [(await offerLink(link, TLS)).status, (await ask(link, '/info', { ...TLS, key })).status],
    [401, 200],
  )
})

type Started = Awaited<ReturnType<typeof startGate>>
for (const [cause, status, end] of [
  ['expiry', 401, ({ clock }: Started) => clock.advance(HOUR_MS)],
  ['a new key', 401, ({ sessions }: Started) => sessions.use(stateWith(Buffer.alloc(32, 2)))],
  ['the loss of the manager', 503, ({ sessions }: Started) => sessions.use(undefined)],
  ['its revocation', 401, ({ sessions }: Started) => sessions.use(make('AccessState', { key: KEY }))],
] as const)
  test(`${cause} ends links, sessions and their open WebSockets`, { timeout: 20_000 }, async t => {
    const gate = await startGate()
    t.after(() => gate[Symbol.asyncDispose]())
    const link = gate.invite('admin')
    const { Key: key } = await signIn(link, TLS)
    await ask(link, '/containers/create?name=web', { ...TLS, key, body: { Image: 'busybox' } })
    await ask(link, '/containers/web/start', { ...TLS, key, method: 'POST' })
    const socket = await openSocket(link, '/containers/web/attach/ws?stream=1&stdin=1&stdout=1', { ...TLS, key })
    assert.equal(socket.protocol, 'shoal')
    gate.sessions.use(stateWith(Buffer.from(KEY)))
    socket.ping()
    await once(socket, 'pong')
    await Promise.all([once(socket, 'close'), end(gate)])
    assert.equal((await ask(link, '/info', { ...TLS, key })).status, status)
    assert.equal((await offerLink(link, TLS)).status, status)
  })
