/** Troubles of states that are written into a store. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Node, OutcomeState, StoreObject, TaskStatus, Volume } from '../../src/api/generated/objects.ts'
import type { MemoryKill, Trouble } from '../../src/api/generated/troubles.ts'
import { PATCH_LABEL, patchLabel } from '../../src/api/swarm/labels/node-labels.ts'
import { HOST_FAILURE, HOST_SHUTDOWN } from '../../src/api/engine/host-end.ts'
import { nonZeroExit } from '../../src/api/swarm/status-messages.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { certificatePair } from '../../test/support/certificate-pair.ts'
import { TASKS_PER_SLICE } from '../store/follow-store.ts'
import { fromStoreObject } from '../store/store-object.ts'
import { createTestStore } from '../store/test-store.ts'
import { NO_INVENTORIES, type SetAside } from '../store/volume-inventories.ts'
import { HOUR_MS, MINUTE_MS } from './finding.ts'
import type { ManagerReachability } from './node-findings.ts'
import { TROUBLES_MAX, TroubleMonitor } from './trouble-monitor.ts'

const START_MS = 1_700_000_000_000
const DAY_MS = 24 * HOUR_MS
const INGRESS = { 'shoal.http.ingress': 'true', 'shoal.http.acme-directory': 'https://ca.test/directory' }
const PLAIN = { 'shoal.http.tls': 'off' }

const node = (id: string, more: Draft<Node> = {}): Draft<StoreObject> => ({
  node: { id, status: { state: 'ready' }, ...more, description: { hostname: id, ...more.description } },
})
const down = (id: string, more: Draft<Node> = {}): Draft<StoreObject> =>
  node(id, { status: { state: 'down', message: 'heartbeat failure' }, downSinceMs: START_MS, ...more })
const service = (name: string, labels: Record<string, string> = {}): Draft<StoreObject> => ({
  service: { id: name, spec: { annotations: { name, labels }, replicated: { replicas: 1 } } },
})
const routed = (name: string, more = {}) =>
  service(name, { 'shoal.http': `${name}.test`, 'shoal.http.port': '80', ...more })
const volume = (name: string, labels: Record<string, string>, more: Draft<Volume>): Draft<StoreObject> => ({
  volume: {
    id: name,
    nodeId: 'a',
    hasData: true,
    users: [{ service: 'db' }],
    spec: { annotations: { name, labels } },
    ...more,
  },
})

async function watching(
  objects: readonly Draft<StoreObject>[],
  inherited: readonly Trouble[] = [],
  startMs = START_MS,
) {
  const [clock, logger] = [new FakeClock(startMs), new MemoryLogger()]
  const cluster = { id: 'c', spec: { annotations: { name: 'default', labels: INGRESS } } }
  // A service without tasks of its own gets a running one.
  const tasks = objects.flatMap(({ service: { id } = {} }): Draft<StoreObject>[] =>
    id === undefined || objects.some(({ task }) => task?.serviceId === id)
      ? []
      : [{ task: { id: `task-${id}`, serviceId: id, slot: 1, desiredState: 'running', status: { state: 'running' } } }],
  )
  const { store } = await createTestStore({ objects: [{ cluster }, ...objects, ...tasks], nowMs: () => clock.nowMs() })
  const state = {
    managers: [] as ManagerReachability[],
    list: make('TroubleList', {}),
    pending: [] as string[],
    looks: 0,
    isBroken: false,
  }
  const watch = new TroubleMonitor({
    features: [...managerFeatures(), { findTroubles: () => (state.isBroken ? assert.fail('a bug') : []) }],
    ...{ store, clock, logger, inherited },
    nodeId: 'a',
    managers: () => state.managers,
    onList: ({ list, pending }) =>
      Object.assign(state, { list, pending: pending.map(({ title }) => title), looks: state.looks + 1 }),
  })
  watch.start()
  return {
    ...{ state, watch, clock },
    /** The titles after this time. */
    after: async (ms: number): Promise<readonly string[]> => {
      await clock.advance(ms)
      assert.deepEqual(logger.lines, [])
      return state.list.troubles.map(({ title }) => title)
    },
    put: async (draft: Draft<StoreObject>): Promise<void> => {
      const { kind, object } = fromStoreObject(make('StoreObject', draft))
      await store.update(tx => {
        const old = tx.get(kind, object.id)
        if (old === undefined) tx.create(kind, object)
        else tx.update(kind, { ...object, meta: old.meta })
      })
    },
    [Symbol.asyncDispose]: () => watch[Symbol.asyncDispose](),
  }
}

const reach = (...missing: string[]) =>
  ['a', 'b', 'c'].map(nodeId => ({ nodeId, isReachable: !missing.includes(nodeId) }))

test('a new leader reads many tasks in several turns, and lists troubles only then', async () => {
  const tasks = Array.from({ length: TASKS_PER_SLICE }, (_, at) => ({ task: { id: `t${at}`, serviceId: 'removed' } }))
  await using world = await watching([node('a'), service('web'), ...tasks])
  assert.equal(world.state.looks, 0)
  await world.after(10)
  assert.equal(world.state.looks, 1)
})

test('a lost manager with a stale copy and an interrupted backup is one trouble', async () => {
  const backups = { schedule: '@daily', failure: { message: 'its node b is down', atMs: START_MS } }
  const copies = [{ nodeId: 'a', atMs: START_MS }]
  const data = volume(
    'data',
    { 'shoal.volume.copies': '1', 'shoal.volume.every': '5s' },
    { nodeId: 'b', copies, backups },
  )
  await using world = await watching([node('a'), down('b'), node('c'), service('db'), data])
  world.state.managers = reach('b')
  assert.deepEqual(await world.after(5 * MINUTE_MS), ['Node b is down: 2 of 3 managers left'])
  const [{ cause, severity, explains } = assert.fail()] = world.state.list.troubles
  assert.match(
    cause,
    /holds the data of data\. The quorum is at risk: 2 of 3 .* fresh copy: data\. .* fresh backup: data\.$/,
  )
  assert.deepEqual(
    [severity, explains],
    ['critical', ['manager-unreachable/b', 'copy-failed/data', 'backup-failed/data']],
  )
  await world.put(node('b'))
  world.state.managers = reach()
  assert.deepEqual(await world.after(40_000), [])
  assert.deepEqual(await world.after(30_000), ['The copy of volume data is overdue'])
})

test('a manager that restarts is no trouble, and one that stays away is, also under the next leader', async () => {
  await using first = await watching([node('a'), node('b'), node('c')])
  first.state.managers = reach('c')
  assert.deepEqual(await first.after(30_000), [])
  assert.deepEqual(await first.after(30_000), ['Manager c is unreachable: 2 of 3 managers left'])
  const inherited = first.state.list.troubles
  await using next = await watching([node('a'), node('b'), node('c', { status: { state: 'unknown' } })], inherited)
  next.state.managers = reach('c')
  assert.deepEqual(await next.after(5_000), ['Manager c is unreachable: 2 of 3 managers left'])
  assert.equal(next.state.list.isSettled, false)
  await next.put(node('c'))
  await next.after(MINUTE_MS)
  assert.deepEqual(next.state.list, { troubles: inherited, omitted: 0, isSettled: true })
})

test('what is detected is pending until it is listed, and no longer once it is over', async () => {
  await using world = await watching([node('a'), down('b'), down('c', { spec: { availability: 'drain' } })])
  assert.deepEqual([await world.after(5_000), world.state.pending], [[], ['Node b is down', 'Node c is down']])
  assert.deepEqual([await world.after(15_000), world.state.pending], [['Node b is down'], ['Node c is down']])
  await world.put(node('c'))
  await world.after(5_000)
  assert.deepEqual(world.state.pending, [])
})

test('the list does not count as complete while a detector fails', async () => {
  await using world = await watching([node('a')])
  for (const isBroken of [false, true, false]) {
    world.state.isBroken = isBroken
    await world.clock.advance(2 * MINUTE_MS)
    assert.equal(world.state.list.isSettled, !isBroken)
  }
})

test('a drained or patched node may be off for a quarter of an hour, and a patch may take an hour', async () => {
  const labels = { [PATCH_LABEL]: patchLabel({ availability: 'active', sinceMs: START_MS }) }
  const patched = { spec: { annotations: { labels } } }
  await using world = await watching([down('a', { spec: { availability: 'drain' } }), down('b', patched)])
  assert.deepEqual(await world.after(14 * MINUTE_MS), [])
  await world.put(node('b', patched))
  assert.deepEqual(await world.after(2 * MINUTE_MS), ['Node a is down'])
  assert.deepEqual(await world.after(45 * MINUTE_MS), ['Node a is down', 'The patch of b was not finished'])
})

test('a full disk explains the tasks that wait for room', async () => {
  const status = { state: 'pending', err: 'no suitable node (no space left on the disk of 1 node)' } as const
  await using world = await watching([
    node('a', { description: { diskProblem: 'no space left on the disk of /var/lib/shoal' } }),
    service('web'),
    { task: { id: 't', serviceId: 'web', slot: 1, desiredState: 'running', status } },
  ])
  assert.deepEqual(await world.after(MINUTE_MS), ['The disk of a is full: web has 0 of 1 replicas serving'])
  assert.deepEqual(world.state.list.troubles[0]?.explains, ['tasks-pending/web', 'replicas-missing/web'])
})

test("the scheduler's verdict links pending tasks to a full disk, whatever their error says", async () => {
  const status = { state: 'pending', err: 'reworded', unmet: { disk: true } } as const
  await using world = await watching([
    node('a', { description: { diskProblem: 'full' } }),
    service('web'),
    { task: { id: 't', serviceId: 'web', slot: 1, desiredState: 'running', status } },
  ])
  await world.after(MINUTE_MS)
  assert.deepEqual(world.state.list.troubles[0]?.explains, ['tasks-pending/web', 'replicas-missing/web'])
})

test('a failing copy is over only when one succeeds', async () => {
  const failing = (count: number) =>
    volume('data', { 'shoal.volume.copies': '1' }, { copyFailure: { message: 'no room', count } })
  await using world = await watching([node('a'), service('db'), failing(0)])
  assert.deepEqual(await world.after(MINUTE_MS), ['The copy of volume data fails'])
  await world.put(failing(1))
  assert.deepEqual(await world.after(MINUTE_MS), ['The copy of volume data fails'])
  await world.put(
    volume('data', { 'shoal.volume.copies': '1' }, { copies: [{ nodeId: 'b', atMs: world.clock.nowMs() }] }),
  )
  assert.deepEqual(await world.after(20_000), [])
})

test('volumes whose backups fail alike are one trouble, without the repository or the output of a hook', async () => {
  const failed = (name: string, message: string) =>
    volume(name, {}, { backups: { schedule: '@daily', failure: { message, atMs: START_MS } } })
  const refused =
    'repository s3:https://key:word@s3.test/private cannot be reached (Get "https://s3.test/private?sig=x": EOF)'
  await using world = await watching([
    ...[node('a'), service('db'), failed('one', refused), failed('two', refused)],
    failed('three', 'the hook ended with 2: password=hunter2'),
    failed('four', 'cancelled on request'),
    volume('five', {}, { backups: { schedule: '@daily', failure: { message: 'reworded', isInterruption: true } } }),
    volume('late', {}, { backups: { schedule: '@daily', nextAtMs: START_MS - 2 * HOUR_MS, job: { id: 'j' } } }),
    volume('unused', {}, { users: [], backups: { schedule: '@daily', failure: { message: 'no', atMs: START_MS } } }),
  ])
  await world.after(10_000)
  assert.deepEqual(
    world.state.list.troubles.map(({ id, cause }) => [id, cause]),
    [
      ['backup-failed/late', 'It was due at 2023-11-14 20:13:20 UTC, but the one before it still runs.'],
      [
        'backup-failed/one',
        'The repository cannot be reached (Get "https://s3.test": EOF). Volumes without a fresh backup: two.',
      ],
      ['backup-failed/three', 'The hook ended with 2.'],
    ],
  )
})

test('certificates that one fault keeps from renewal are one trouble, and a first failure is none', async () => {
  const certificate = (name: string, failures: number, cause = 'unreachable'): Draft<StoreObject> => ({
    secret: {
      id: name,
      spec: { annotations: { name } },
      certificate: {
        host: `${name}.test`,
        failures,
        cause,
        error: 'no answer',
        notAfterMs: START_MS + 30 * DAY_MS,
        notBeforeMs: START_MS - 60 * DAY_MS,
      },
    },
  })
  const objects = [node('a'), ...['a', 'b', 'c'].map(name => routed(name))]
  await using world = await watching([
    ...objects,
    certificate('a', 3),
    certificate('b', 3),
    certificate('c', 1),
    certificate('gone', 9),
  ])
  assert.deepEqual(await world.after(10_000), ['The certificate of a.test cannot be renewed'])
  const [{ cause, remedy } = assert.fail()] = world.state.list.troubles
  assert.equal(cause, 'No answer. The present one ends at 2023-12-14 22:13:20 UTC. Also affected: b.test.')
  assert.match(remedy, /^Check that the managers reach the URL of --acme-directory/)
  for (const name of ['a', 'b']) await world.put(certificate(name, 0))
  assert.deepEqual(await world.after(10_000), [])
})

test("a user's own certificate is listed for the last third of its life, without its host name", async () => {
  const secret = { id: 'own', spec: { annotations: { name: 'own' }, data: Buffer.from(certificatePair('web.test')) } }
  const titlesIn = async (hours: number): Promise<readonly string[]> => {
    const objects = [node('a'), routed('web', { 'shoal.http.tls': 'secret:own' }), { secret }]
    await using world = await watching(objects, [], Date.now() + hours * HOUR_MS)
    const titles = await world.after(5_000)
    assert.doesNotMatch(JSON.stringify(world.state.list), /web\.test/)
    return titles
  }
  assert.deepEqual(await titlesIn(24), [])
  assert.deepEqual(await titlesIn(40), ['The certificate in the secret own expires soon'])
  assert.deepEqual(await titlesIn(50), ['The certificate in the secret own has expired'])
})

test("a manager's failing backup of the cluster is listed while its heartbeats report it", async () => {
  await using world = await watching([node('a')])
  for (let beat = 0; beat < 12; beat++) {
    world.watch.reports.exchange('a', { responses: [], backupFailure: 'no space left' })
    await world.clock.advance(5_000)
  }
  assert.deepEqual(await world.after(0), ['The scheduled backup of the cluster fails on a'])
  assert.deepEqual(await world.after(2 * MINUTE_MS), [])
})

test('errors count by their share on all nodes, when they last, and not behind a maintenance page', async () => {
  await using world = await watching([
    node('a'),
    routed('web', PLAIN),
    routed('shop', { ...PLAIN, 'shoal.http.maintenance': 'true' }),
  ])
  const reporting = async (ms: number, errorsOfA: number, totalOfB: number): Promise<readonly string[]> => {
    for (let left = ms; left > 0; left -= 5_000) {
      const responses = ['web', 'shop'].map(service => ({ service, total: 100, errors: errorsOfA }))
      const watched = world.watch.reports.exchange('a', { responses, backupFailure: '' })
      const ofB = watched.map(service => ({ service, total: totalOfB, errors: 0 }))
      world.watch.reports.exchange('b', { responses: ofB, backupFailure: '' })
      await world.clock.advance(5_000)
    }
    return world.after(0)
  }
  assert.deepEqual(await reporting(2 * MINUTE_MS, 50, 10_000), [])
  assert.deepEqual(await reporting(40_000, 50, 100), [])
  assert.deepEqual(await reporting(10_000, 0, 100), [])
  assert.deepEqual(await reporting(80_000, 50, 100), ['Requests to web fail'])
  assert.deepEqual(await reporting(2 * MINUTE_MS, 12, 100), ['Requests to web fail'])
  assert.deepEqual(await world.after(HOUR_MS), ['Requests to web fail'])
  assert.deepEqual(await reporting(10_000, 0, 100), [])
  assert.deepEqual(await world.after(MINUTE_MS), [])
})

test('a site whose visitors get no answer is a trouble, and a few impatient visitors are none', async () => {
  await using world = await watching([node('a'), routed('web', PLAIN)])
  const reporting = async (unanswered: number, total: number): Promise<readonly string[]> => {
    for (let left = 80_000; left > 0; left -= 5_000) {
      const responses = [{ service: 'web', total, errors: 0, unanswered }]
      world.watch.reports.exchange('a', { responses, backupFailure: '' })
      await world.clock.advance(5_000)
    }
    return world.after(0)
  }
  assert.deepEqual([await reporting(20, 100), await reporting(4, 6), await reporting(2, 2)], [[], [], []])
  assert.deepEqual(await reporting(30, 40), ['Requests to web get no answer'])
  assert.deepEqual(await reporting(20, 100), ['Requests to web get no answer'])
  assert.deepEqual(await reporting(10, 100), [])
  assert.deepEqual(await reporting(3, 3), ['Requests to web get no answer: it hangs or is overloaded'])
})

test('a site whose quick pages have become slow is a trouble, until they are seen to be quick', async () => {
  await using world = await watching([node('a'), routed('web', PLAIN)])
  const reporting = async (ms: number, slowed: number, usuallyQuick: number): Promise<readonly string[]> => {
    for (let left = ms; left > 0; left -= 5_000) {
      const responses = [{ service: 'web', total: 100, errors: 0, slowed, usuallyQuick }]
      world.watch.reports.exchange('a', { responses, backupFailure: '' })
      await world.clock.advance(5_000)
    }
    return world.after(0)
  }
  const SLOW = ['Requests to web have become slow']
  assert.deepEqual([await reporting(80_000, 40, 100), await reporting(80_000, 2, 2)], [[], []])
  assert.deepEqual([await reporting(40_000, 90, 100), await reporting(40_000, 90, 100)], [[], SLOW])
  assert.deepEqual([await reporting(80_000, 30, 100), await reporting(80_000, 0, 0)], [SLOW, SLOW])
  assert.deepEqual(await reporting(40_000, 0, 100), [])
})

test("a stack's rollback after a failure is listed for twelve hours, and one by a user is not", async () => {
  const stack = (id: string, message: string, ageMs: number): Draft<StoreObject> => ({
    stack: {
      id,
      spec: { annotations: { name: id } },
      revisions: [{ number: 3, message, createdAtMs: START_MS - ageMs }],
    },
  })
  await using world = await watching([
    stack('shop', 'rollback to 1 after a failure', 12 * HOUR_MS - MINUTE_MS),
    stack('blog', 'rollback to 1', 0),
  ])
  assert.deepEqual(await world.after(10_000), ['The deployment of stack shop has failed and was rolled back'])
  assert.deepEqual(await world.after(MINUTE_MS), [])
})

test('a version that was rolled back for its errors is not said to have failed to start', async () => {
  const outcome = { state: 'failed', cause: 'http-errors', service: 'shop_web' } as const
  const revisions = [
    { number: 2, createdAtMs: START_MS, outcome },
    { number: 3, createdAtMs: START_MS, message: 'rollback to 1 after a failure' },
  ]
  await using world = await watching([{ stack: { id: 'shop', spec: { annotations: { name: 'shop' } }, revisions } }])
  await world.after(10_000)
  assert.equal(world.state.list.troubles[0]?.cause, 'Service shop_web answered with errors.')
})

test('a stack counts as rolled back only once its rollback has succeeded', async () => {
  const stack = (state: OutcomeState): Draft<StoreObject> => ({
    stack: {
      id: 'shop',
      spec: { annotations: { name: 'shop' } },
      revisions: [
        {
          number: 3,
          message: 'rollback to 1 after a failure',
          createdAtMs: START_MS,
          outcome: { state },
          ...(state === 'failed' && { unapproved: true }),
        },
      ],
    },
  })
  for (const [state, end] of [
    ['succeeded', ' and was rolled back'],
    ['failed', ', and so has its rollback'],
  ] as const) {
    await using world = await watching([stack('running')])
    assert.deepEqual(await world.after(10_000), ['The deployment of stack shop has failed and is being rolled back'])
    await world.put(stack(state))
    assert.deepEqual(await world.after(10_000), [`The deployment of stack shop has failed${end}`])
  }
})

test('an idle cluster is looked at once a minute, and the list is bounded', async () => {
  await using world = await watching([node('a'), service('web')])
  await world.after(MINUTE_MS)
  const { looks } = world.state
  await world.after(10 * MINUTE_MS)
  assert.equal(world.state.looks - looks, 10)
  for (let number = 0; number < TROUBLES_MAX + 5; number++) await world.put(down(`n${number}`))
  assert.equal((await world.after(10_000)).length, TROUBLES_MAX)
  assert.equal(world.state.list.omitted, 5)
})

test('a failover is an event that says where the old data is, and a reminder precedes its deletion', async () => {
  const failover = { atMs: START_MS, nodeId: 'b', hostname: 'b', epoch: 1, copyAtMs: START_MS - 30_000 }
  await using world = await watching([node('a'), down('b'), service('db'), volume('data', {}, { failover })])
  const kept: SetAside[] = []
  world.watch.useInventories(() => ({ ...NO_INVENTORIES, setAsideFrom: () => kept }))
  const [title] = await world.after(5_000)
  assert.equal(title, 'Volume data failed over and lost its latest writes: its copy was 30 seconds old')
  const cause = (): string => world.state.list.troubles[0]?.cause ?? ''
  assert.match(cause(), /copy of 2023-11-14 22:12:50 UTC.* When b is back, .* data\.epoch-1 for 7 days/)
  await world.put(node('b'))
  kept.push({ nodeId: 'b', name: 'data.epoch-1', expiresAtMs: START_MS + 3 * DAY_MS })
  assert.deepEqual(await world.after(MINUTE_MS), [title])
  assert.match(cause(), /kept on b as the volume data\.epoch-1 until 2023-11-17 22:13:20 UTC/)
  assert.deepEqual(await world.after(12 * HOUR_MS), [])
  assert.deepEqual(await world.after(13 * HOUR_MS), [
    'The old data of volume data will be deleted at 2023-11-17 22:13:20 UTC',
  ])
  kept.pop()
  assert.deepEqual(await world.after(MINUTE_MS), [])
})

test('a volume whose node was removed is a trouble, and so is data that cleaning has deleted', async () => {
  const diskPressure = { reason: 'the disk of /data is more than 80 % full' }
  await using world = await watching([
    node('a', { description: { diskPressure } }),
    service('db'),
    volume('data', {}, { nodeId: 'gone' }),
  ])
  const [disk, deleted] = [
    { percent: 94, freeBytes: 2 ** 30 },
    { atMs: START_MS, logBytes: 2 ** 20, pushedImages: 2 },
  ]
  await world.after(30_000)
  world.watch.reports.exchange('a', { responses: [], backupFailure: '', disk, deleted })
  assert.deepEqual(await world.after(5_000), [
    'The data of volume data is missing',
    'The disk of a is filling up: 94 % used, 1GiB free',
    'Node a deleted data to free its disk',
  ])
  assert.match(
    world.state.list.troubles[2]?.cause ?? '',
    /1MiB of logs of removed tasks and 2 earlier versions of pushed/,
  )
})

test('routes without a certificate are troubles', async () => {
  const own = routed('shop', { 'shoal.http.tls': 'secret:absent' })
  await using world = await watching([node('a'), routed('one'), routed('two'), routed('plain', PLAIN), own])
  assert.deepEqual(await world.after(MINUTE_MS), ['A route of shop does not work'])
  await world.put({ cluster: { id: 'c', spec: { annotations: { labels: { 'shoal.http.ingress': 'true' } } } } })
  assert.deepEqual(await world.after(10_000), ['A route of shop does not work', 'one.test has no certificate'])
  assert.match(world.state.list.troubles[1]?.cause ?? '', /no certificate authority .* Also affected: two\.test\.$/)
})

test('a service that is down is listed, also while the cause is a planned absence that is not', async () => {
  const status = { state: 'pending', err: 'data of volume data is on node b, which is drained' } as const
  await using world = await watching([
    ...[node('a'), down('b', { spec: { availability: 'drain' } }), service('db')],
    { task: { id: 't', serviceId: 'db', slot: 1, desiredState: 'running', status, restart: { predecessorId: 'x' } } },
  ])
  assert.deepEqual(await world.after(50_000), ['Service db is down: 0 of 1 replicas serving'])
  assert.deepEqual(await world.after(15 * MINUTE_MS), ['Node b is down: db has 0 of 1 replicas serving'])
})

test('kills for memory that are minutes apart are a trouble, until they end or the service is updated', async () => {
  await using world = await watching([node('a'), service('web')])
  const kills: Draft<MemoryKill>[] = []
  const after = async (ms: number): Promise<readonly string[]> => {
    await world.after(ms - 5_000)
    world.watch.reports.exchange('a', make('NodeReport', { shortages: { kills } }))
    return world.after(15_000)
  }
  const kill = (more: Draft<MemoryKill>): number =>
    kills.unshift({ serviceId: 'web', taskId: 'task-web', atMs: world.clock.nowMs(), limitBytes: 2 ** 30, ...more })
  for (let count = 0; count < 2; count++) {
    kill({ cause: 'limit' })
    assert.deepEqual(await after(310_000), [])
  }
  kill({ cause: 'host', peakBytes: 2 ** 28, largestUser: 'hog', largestUserBytes: 2 ** 31 })
  assert.deepEqual(await after(MINUTE_MS), ['Service web keeps running out of memory'])
  assert.equal(
    world.state.list.troubles[0]?.cause,
    'The kernel killed 3 of its processes in 10 minutes, the last on a: its node ran out of memory. ' +
      "The task's peak was 256MiB, and its limit is 1GiB. Beside it, hog used the most memory there: 2GiB.",
  )
  assert.equal((await after(19 * MINUTE_MS)).length, 1)
  assert.deepEqual(await after(2 * MINUTE_MS), [])
  kill({ cause: 'limit' })
  assert.equal((await after(MINUTE_MS)).length, 1)
  assert.match(world.state.list.troubles[0].remedy, /^Raise the limit.*"shoal service why web"/)
  const updateStatus = { state: 'completed', startedAtMs: world.clock.nowMs() } as const
  await world.put({ service: { ...service('web').service, updateStatus } })
  assert.deepEqual(await after(MINUTE_MS), [])
})

test('tasks that an older node reports as killed count too, without a guess at the cause', async () => {
  const spec = { resources: { limits: { memoryBytes: 2 ** 30 } } }
  const err = 'task: non-zero exit (137): out of memory'
  const killed = [1, 7, 13].map((minutes): Draft<StoreObject> => {
    const status = { state: 'failed', err, appliedAtMs: START_MS - minutes * MINUTE_MS } as const
    return {
      task: { id: `t${minutes}`, serviceId: 'web', slot: 1, nodeId: 'a', desiredState: 'shutdown', spec, status },
    }
  })
  const running = { id: 't', serviceId: 'web', slot: 1, desiredState: 'running', status: { state: 'running' } } as const
  await using world = await watching([node('a'), service('web'), ...killed, { task: running }])
  assert.deepEqual(await world.after(5_000), ['Service web keeps running out of memory'])
  assert.match(world.state.list.troubles[0]?.cause ?? '', /its node cannot tell whether/)
})

test('a full disk of tasks is a trouble of its own, and explains only the ends of those that write to it', async () => {
  const stopped = (serviceId: string): Draft<StoreObject> => {
    const status = { state: 'failed', err: 'task: non-zero exit (1)', appliedAtMs: START_MS + 25_000 } as const
    const spec = { restart: { condition: 'none' } } as const
    return {
      task: { id: `task-${serviceId}`, serviceId, slot: 1, nodeId: 'a', desiredState: 'shutdown', spec, status },
    }
  }
  const services = ['db', 'web'].map(id => ({ service: { id, spec: { ...service(id).service?.spec, task: {} } } }))
  await using world = await watching([node('a'), ...services])
  const shortages = [
    { mountPoint: '/mnt/db', users: ['db', 'export'], isFull: true, percent: 100 },
    { mountPoint: '/mnt/mail', users: ['web'], isOfInodes: true, percent: 91, free: 900 },
  ]
  const after = async (steps: number): Promise<readonly string[]> => {
    for (let step = 0; step < steps; step++) {
      world.watch.reports.exchange('a', make('NodeReport', { taskDisks: { shortages } }))
      await world.after(5_000)
    }
    return world.after(0)
  }
  assert.deepEqual(await after(6), [
    'The disk at /mnt/db on a is full: 100 % used, 0B free',
    'The disk at /mnt/mail on a has few inodes left: 91 % used, 900 free',
  ])
  await world.put(stopped('db'))
  await world.put(stopped('web'))
  await after(4)
  const { troubles } = world.state.list
  assert.deepEqual(
    troubles.map(({ id }) => id),
    ['disk-full/a:/mnt/db', 'tasks-stopped/web', 'disk-full/a:/mnt/mail'],
  )
  assert.match(troubles[0]?.cause ?? '', /^It is written to by db, export\. .* Services that fail there: db /)
  shortages.length = 0
  assert.doesNotMatch((await after(6)).join(), /disk/)
})

test('a task that its host has ended is no crash, and a spent limit of attempts names the reboot', async () => {
  const troublesAfter = async (attemptsMax: number, ...ends: readonly Draft<TaskStatus>[]): Promise<string> => {
    const spec = { restart: { condition: 'on-failure', attemptsMax }, container: { image: 'app' } } as const
    const tasks = ends.map((end, at): Draft<StoreObject> => {
      const status = { ...end, appliedAtMs: START_MS - 20_000 * (ends.length - at) }
      return { task: { id: `t${at}`, serviceId: 'web', slot: 1, nodeId: 'a', desiredState: 'shutdown', spec, status } }
    })
    const web = { service: { id: 'web', spec: { ...service('web').service?.spec, task: spec } } }
    const next = { id: 'next', serviceId: 'web', slot: 1, desiredState: 'running', spec } as const
    const running = attemptsMax === 0 ? [{ task: { ...next, status: { state: 'running' } } } as const] : []
    await using world = await watching([node('a'), web, ...tasks, ...running])
    await world.after(attemptsMax === 0 ? 1_000 : MINUTE_MS)
    return world.state.list.troubles.map(({ kind, cause }) => `${kind}: ${cause}`).join()
  }
  const crash = { state: 'failed', err: nonZeroExit(255, '') } as const
  const cut = { state: 'failed', err: nonZeroExit(255, HOST_FAILURE) } as const
  assert.match(await troublesAfter(0, crash, crash, crash), /^crash-loop: .* exit status 255/)
  assert.equal(await troublesAfter(0, cut, cut, cut), '')
  const rule = 'Its restart policy allows no further attempt: as in Swarm, each reboot, drain or lost node uses one.'
  assert.equal(
    await troublesAfter(2, cut),
    `tasks-stopped: Its last task, on a, was ${HOST_FAILURE}, and did not fail by itself. Image: app. ${rule}`,
  )
  assert.equal(
    await troublesAfter(2, { state: 'shutdown', message: HOST_SHUTDOWN }),
    `replicas-missing: A task on a was ${HOST_SHUTDOWN}. ${rule} Image: app.`,
  )
})
