/** Alert evaluation and delivery on the leader, with scripted troubles and channels. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { messageOfNews, troubleOf } from '../../../../test/support/alert-drafts.ts'
import { encode, make, type Draft } from '../../../api/codec/codec.ts'
import type { AlertMessage, PutChannelRequest } from '../../../api/generated/alerts.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import { OWN_CAPABILITY } from '../../../api/swarm/capability.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { putChannel, removeChannel } from './channels.ts'
import type { SenderDeps, SendFailure } from './delivery.ts'
import { alerts, buildAlertsOverview } from './feature.ts'
import { putMute } from './mutes.ts'
import { enqueue, HISTORY_MAX } from './outbox.ts'
import { failingChannels, MESSAGE, QUEUED_MESSAGES_MAX } from './records.ts'

const MINUTE_MS = 60_000
const OBJECTS = [
  { cluster: { id: 'c' } },
  { node: { id: 'n1', role: 'manager', description: { hostname: 'h1', ...OWN_CAPABILITY } } },
  { secret: { id: 's1', spec: { annotations: { name: 's1' }, data: Buffer.from('file-s3cret\n') } } },
  {
    task: {
      id: 't1',
      spec: { container: { env: ['DB_PASSWORD=env-s3cret', 'MODE=fast'], secrets: [{ secretId: 's1' }] } },
    },
  },
] as const

async function createWorld(...channels: readonly string[]) {
  const clock = new FakeClock()
  const { store } = await createTestStore({ objects: OBJECTS, nowMs: () => clock.nowMs() })
  let services: readonly LeaderService[] = []
  const world = {
    clock,
    store,
    list: { troubles: [] as readonly Trouble[], omitted: 0, isSettled: true },
    /** Ids of troubles that are in their grace period. */
    found: [] as readonly string[],
    attempts: [] as { to: string; atMs: number; message: AlertMessage; isTaken: boolean }[],
    /** By address, which is the name. */
    faults: new Map<string, SendFailure | 'silent'>(),
    got: (to: string) => world.attempts.filter(each => each.to === to && each.isTaken).map(({ message }) => message),
    /** A line for each message. */
    told: (to = 'ops') =>
      world.got(to).map(({ news }) => news.map(one => `${one.change} ${one.trouble?.subject?.name}`).join(', ')),
    add: (name: string, others: Draft<PutChannelRequest> = {}) =>
      store.update(tx =>
        putChannel(tx, make('PutChannelRequest', { name, kind: 'ntfy', address: name, ...others }), new Uint8Array()),
      ),
    during: async (minutes: number, ...troubles: readonly Trouble[]) => {
      world.list.troubles = troubles
      await clock.advance(minutes * MINUTE_MS)
    },
    elect: async () => {
      await world[Symbol.asyncDispose]()
      services = alerts(deps.sendAlert).lead?.(deps).services ?? []
      for (const service of services) service.start()
    },
    state: () => buildAlertsOverview(deps, () => 0),
    [Symbol.asyncDispose]: async () => {
      for (const service of services) await service[Symbol.asyncDispose]()
    },
  }
  const deps: FeatureParts & SenderDeps = {
    ...{ nodeId: 'n1', store, clock, random: new SeededRandom(1), logger: new MemoryLogger(), managers: () => [] },
    troubles: {
      list: () => world.list,
      isFound: id => world.found.includes(id),
      isEnding: () => false,
      lostQuorum: () => undefined,
      quorumSinceMs: () => 0,
    },
    sendAlert: async ({ address: to }, message, signal) => {
      const fault = world.faults.get(to)
      world.attempts.push({ to, atMs: clock.nowMs(), message, isTaken: fault === undefined })
      return fault === 'silent' ? clock.sleep(1e9, signal).then(() => undefined) : fault
    },
    async *readLogs() {
      const lines = ['fast login env-s3cret file-s3cret\n', '\x1b[31mpostgres://app:url-s3cret@db/app\n']
      yield encode('SubscribeLogsMessage', { messages: lines.map(line => ({ data: Buffer.from(line) })) })
    },
  }
  for (const name of channels) await world.add(name)
  await world.elect()
  return world
}

const [WEB, DB] = [troubleOf('web'), troubleOf('db')]

test('a trouble is told once when it has lasted, and once when it is over', async () => {
  await using world = await createWorld('ops')
  const trouble = { ...WEB, tellAfterMs: MINUTE_MS }
  await world.during(0.9, trouble)
  assert.deepEqual(world.told(), [])
  await world.during(0.4, trouble)
  assert.deepEqual(world.told(), ['firing web'])
  const { version } = world.store.view()
  await world.during(10, { ...trouble, cause: 'Another status.' })
  assert.equal(world.store.view().version, version, 'an open alert costs no write')
  assert.equal(world.state().alerts[0]?.trouble?.cause, 'Another status.')
  await world.during(0.5)
  assert.deepEqual(world.told(), ['firing web', 'resolved web'])
  assert.deepEqual([world.state().alerts, MESSAGE.list(world.store.view())], [[], []])
})

test('without a channel nothing is stored, and the first one is told what is open', async () => {
  await using world = await createWorld()
  const { version } = world.store.view()
  await world.during(2, WEB)
  assert.deepEqual([world.store.view().version, world.state().alerts.length], [version, 1])
  await world.add('ops')
  await world.during(1, WEB)
  await world.store.update(tx => removeChannel(tx, 'ops'))
  await world.add('next')
  await world.during(1, WEB)
  assert.deepEqual([world.told(), world.told('next')], [['firing web'], ['firing web']])
})

test('a new leader neither repeats an alert nor ends it before it knows', async () => {
  await using world = await createWorld('ops')
  await world.during(1, WEB, DB)
  await world.elect()
  world.list.isSettled = false
  await world.during(2)
  world.list.isSettled = true
  await world.during(2, WEB)
  assert.deepEqual(world.told(), ['firing web', 'firing db', 'resolved db'])
})

test('an alert stays open while another trouble explains it, and is told again only if it gets worse', async () => {
  await using world = await createWorld('ops')
  await world.during(1, WEB)
  await world.during(2, { ...DB, explains: [WEB.id] })
  for (const severity of ['critical', 'warning', 'critical'] as const) await world.during(1, { ...WEB, severity })
  assert.deepEqual(world.told(), ['firing web', 'firing db', 'worse web', 'resolved db'])
  assert.match(world.got('ops')[2]?.news[0]?.trouble?.cause ?? '', /now critical\. The earlier warning was: web keeps/)
})

test('the alert about a failed commit is not resolved by another commit that fails', async () => {
  await using world = await createWorld('ops')
  for (const id of ['first', 'second']) await world.during(2, { ...WEB, kind: 'sync-failed', id })
  assert.deepEqual(world.told(), ['firing web', 'firing web'])
})

test('an event is told each time, and has no end', async () => {
  await using world = await createWorld('ops')
  await world.during(2, { ...WEB, isEvent: true })
  await world.during(2, { ...WEB, isEvent: true, sinceMs: world.clock.nowMs() })
  await world.during(2)
  assert.deepEqual(world.told(), ['firing web', 'firing web'])
})

test('a trouble that comes and goes for two hours makes four messages', async () => {
  await using world = await createWorld('ops')
  for (let round = 0; round < 20; round++) {
    await world.during(2, WEB)
    await world.during(4)
  }
  assert.deepEqual(world.told(), ['firing web', 'resolved web', 'firing web'])
  assert.equal(world.got('ops')[2]?.news[0]?.isFlapping, true)
  await world.during(7)
  assert.equal(world.told()[3], 'resolved web')
})

test('many troubles at once are one digest, and a long series of them one a minute', async () => {
  await using world = await createWorld('ops')
  const many = Array.from({ length: 200 }, (_, at) => troubleOf(`s${at}`, { cause: '語'.repeat(1000) }))
  await world.during(1, ...many)
  await world.during(1)
  assert.deepEqual(
    world.got('ops').map(({ news }) => news.length),
    [200, 200],
  )
  const series = many.slice(0, 60).map(({ id }) => troubleOf(`other ${id}`))
  for (let count = 1; count <= series.length; count++) await world.during(1 / 12, ...series.slice(0, count))
  await world.during(2, ...series)
  const later = world.got('ops').slice(2)
  assert.equal(later.flatMap(({ news }) => news).length, 60)
  assert(later.length <= 16, String(later.length))
})

test('a critical trouble does not wait for the digest of a storm', async () => {
  await using world = await createWorld('ops')
  const series = Array.from({ length: 12 }, (_, at) => troubleOf(`s${at}`))
  for (let count = 1; count <= series.length; count++) await world.during(1 / 6, ...series.slice(0, count))
  await world.during(0.5, ...series, WEB)
  assert.equal(world.told().at(-1), 'firing s11')
  await world.during(0.2, { ...DB, severity: 'critical' }, ...series, WEB)
  assert.equal(world.told().at(-1), 'firing db, firing web')
})

test('a mute holds back what begins, and what still lasts is told at its end', async () => {
  await using world = await createWorld('ops')
  const mute = (match: string, minutes: number) => {
    const nowMs = world.clock.nowMs()
    return world.store.update(tx => putMute(tx, `m${minutes}`, { match, untilMs: nowMs + minutes * MINUTE_MS }, nowMs))
  }
  await mute('', 3)
  await mute('WEB', 6)
  const [brief, event] = [troubleOf('brief'), troubleOf('event', { isEvent: true })]
  await world.during(2, WEB, DB, brief, event)
  assert.deepEqual([world.told(), world.state().alerts.every(({ isMuted }) => isMuted)], [[], true])
  await world.during(3, WEB, DB, event)
  assert.deepEqual(world.told(), ['firing db'])
  await world.during(2, WEB, DB, event)
  assert.deepEqual(world.told(), ['firing db', 'firing web'])
  await assert.rejects(mute('', 91 * 24 * 60), { code: 'bad-mute' })
})

test('channels that are down, silent or limited lose nothing under a new leader, and delay no other', async () => {
  await using world = await createWorld('ops', 'down', 'silent', 'limited')
  world.faults.set('down', { error: 'refused' }).set('silent', 'silent')
  world.faults.set('limited', { error: '429', retryAfterMs: 5 * MINUTE_MS })
  await world.during(1, WEB)
  await world.during(1, WEB, DB)
  const expected = ['firing web', 'firing db']
  assert.deepEqual(world.told(), expected)
  assert.deepEqual(
    failingChannels(world.store.view()).map(({ name, error, waiting }) => `${name} ${waiting} ${error}`),
    ['down 2 refused', 'limited 2 429', 'silent 2 the server has not answered within 30 s'],
  )
  world.faults.clear()
  await world.elect()
  await world.during(3, WEB, DB)
  assert.equal(world.attempts.filter(({ to }) => to === 'limited').length, 1, 'its pause is kept')
  await world.during(1, WEB, DB)
  for (const name of ['down', 'silent', 'limited']) assert.deepEqual(world.got(name), world.got('ops'))
  assert.equal(new Set(world.attempts.map(({ message }) => message.id)).size, 2)
  assert.deepEqual([failingChannels(world.store.view()), MESSAGE.list(world.store.view())], [[], []])
})

test('a channel that is behind gets only the end of a trouble that is over, and the history says so', async () => {
  await using world = await createWorld('ops', 'down')
  const history = () =>
    world.state().history.map(({ news, deliveries }) => {
      const states = deliveries.map(({ channel, state }) => `${channel} ${state}`)
      return `${news?.change} ${news?.trouble?.title} (${states.join(', ')})`
    })
  world.faults.set('down', { error: 'refused' })
  await world.during(1, { ...WEB, title: 'web is down: 0 of 1', figure: '0 of 1' })
  assert.deepEqual(history(), ['firing web is down: 0 of 1 (down waiting, ops delivered)'])
  await world.during(1)
  await world.elect()
  world.faults.clear()
  await world.during(2)
  assert.deepEqual([world.told(), world.told('down')], [['firing web', 'resolved web'], ['resolved web']])
  assert.deepEqual(history(), [
    'resolved web is down (down delivered, ops delivered)',
    'firing web is down: 0 of 1 (down dropped, ops delivered)',
  ])
})

test('beyond the limit the oldest messages go, and the channel is told how many', async () => {
  await using world = await createWorld('ops')
  await world.store.update(tx => {
    for (let at = 0; at < QUEUED_MESSAGES_MAX + 7; at++) enqueue(tx, messageOfNews({ trouble: troubleOf(`s${at}`) }))
  })
  await world.during(0.2)
  assert.deepEqual(world.told().slice(0, 2), ['firing s7', 'firing s8'])
  assert.deepEqual(
    world
      .got('ops')
      .map(({ dropped }) => dropped)
      .slice(0, 2),
    [7, 0],
  )
  const { history } = world.state()
  assert.deepEqual(
    [history.length, history[0]?.news?.trouble?.subject?.name],
    [HISTORY_MAX, `s${QUEUED_MESSAGES_MAX + 6}`],
  )
})

test('the failure of a channel is told to the others only', async () => {
  await using world = await createWorld('ops', 'other')
  await world.during(1, troubleOf('', { subject: { type: 'channel', name: 'ops' } }))
  assert.deepEqual([world.told(), world.told('other')], [[], ['firing ops']])
  assert.deepEqual(MESSAGE.list(world.store.view()), [])
})

test('log lines reach only the channels that ask for them, and no secret of the task is in a message', async () => {
  await using world = await createWorld('ops')
  await world.add('private', { wantsLogs: true })
  await world.during(1, { ...WEB, taskId: 't1', cause: 'cannot mount with env-s3cret' })
  assert.deepEqual(world.got('private')[0]?.news[0]?.logLines, ['fast login *** ***', 'postgres://app:***@db/app'])
  assert.deepEqual(world.got('ops')[0]?.news[0]?.logLines, [])
  assert.doesNotMatch(JSON.stringify(world.attempts), /s3cret/)
})

test('a heartbeat comes each minute without a write, and stops while no channel takes its messages', async () => {
  await using world = await createWorld('ops')
  await world.add('beat', { kind: 'heartbeat' })
  await world.during(1)
  const { version } = world.store.view()
  await world.during(5)
  assert.deepEqual([world.got('beat').length, world.store.view().version], [6, version])
  world.faults.set('ops', { error: 'refused' })
  await world.during(20, WEB)
  assert.equal(world.got('beat').length, 17)
  world.faults.clear()
  await world.during(3, WEB)
  assert(world.got('beat').length > 17)
  assert.deepEqual(failingChannels(world.store.view()), [])
})

test('a trouble that a new leader has found, but does not list yet, is not over', async () => {
  await using world = await createWorld('ops')
  await world.during(1, WEB)
  world.found = [WEB.id]
  await world.during(2)
  await world.during(1, WEB)
  assert.deepEqual(world.told(), ['firing web'])
})

test("a node's full disk is not resolved while the node is down", async () => {
  await using world = await createWorld('ops')
  const setState = (state: 'down' | 'ready'): Promise<void> =>
    world.store.update(tx =>
      tx.update('node', { ...(tx.get('node', 'n1') ?? assert.fail()), status: make('NodeStatus', { state }) }),
    )
  await world.during(1, { ...WEB, kind: 'disk-full', subject: { type: 'node', id: 'n1', name: 'h1' } })
  await setState('down')
  await world.during(5)
  assert.deepEqual(world.told(), ['firing h1'])
  await setState('ready')
  await world.during(1)
  assert.deepEqual(world.told(), ['firing h1', 'resolved h1'])
})

test('the end of a trouble says when its service was removed', async () => {
  await using world = await createWorld('ops')
  await world.during(1, { ...WEB, subject: { type: 'service', id: 'gone', name: 'web' } })
  await world.during(1)
  assert.equal(world.got('ops')[1]?.news[0]?.trouble?.cause, 'The service was removed.')
})
