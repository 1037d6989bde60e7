import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type {
  AssignmentsMessage,
  NetworkTable,
  SessionMessage,
  SessionRequest,
} from '../../src/api/generated/dispatcher.ts'
import type { StoreObject, TaskState } from '../../src/api/generated/objects.ts'
import { assignmentDigest } from '../../src/api/calls/resumed-assignments.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { RpcContext } from '../../src/base/rpc.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import type { MemoryProposer } from '../store/memory-proposer.ts'
import type { ReplicatedStore } from '../store/replicated-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { Dispatcher } from './dispatcher.ts'

type SessionStream = AsyncIterator<SessionMessage, undefined>

const NET = {
  network: {
    id: 'net',
    spec: { annotations: { name: 'front' } },
    state: { driver: 'overlay', vni: 4096, ipam: { configs: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1' }] } },
  },
} as const
const attachment = (address: string) => ({ networkId: 'net', addresses: [`${address}/24`] })

test('registration makes the node ready, with its description and the address it calls from', async () => {
  await using world = await setUp([{ node: { id: 'n1', status: { state: 'down' }, downSinceMs: 5 } }])
  const { message } = await world.register('n1')
  assert.equal(message.sessionId.length, 25)
  assert.deepEqual(message.managers, [{ nodeId: 'm1', addr: 'm1:2377', weight: 10 }])
  const node = world.store.view().get('node', 'n1')
  assert.deepEqual(node?.status, { state: 'ready', message: '', addr: '10.77.0.9' })
  assert.equal(node.description?.hostname, 'host-n1')
  assert.equal(node.downSinceMs, 0)
})

test('nodes of a large cluster that wait too long to register are refused, but not declared down', async t => {
  await using world = await setUp(Array.from({ length: 501 }, (_, at) => ({ node: { id: `n${at}` } })))
  let release = (): void => {}
  t.mock.method(world.clock, 'sleep', () => new Promise<void>(resolve => (release = resolve)))
  await world.clock.advance(10_000)
  for (let at = 0; at < 200; at++) await world.register(`n${at}`)
  await world.clock.advance(10_000)
  const queued = ['n0', 'n200', ...Array.from({ length: 60 }, (_, at) => `n${300 + at}`)]
  const refused = queued.map(id => rejectsWith(world.register(id), 'unavailable', 'too-many-registrations'))
  await world.clock.advance(14_000)
  release()
  await Promise.all(refused)
  const states = () => ['n0', 'n1', 'n200', 'n201'].map(id => world.store.view().get('node', id)?.status?.state)
  assert.deepEqual(states(), ['ready', 'ready', 'unknown', 'unknown'], 'others may be just as delayed')
  await world.register('n200')
  await world.clock.advance(90_000)
  assert.deepEqual(states(), ['down', 'down', 'down', 'down'])
})

test('a dead node of a large cluster is down 30 s after an election, if the others registered promptly', async () => {
  await using world = await setUp(Array.from({ length: 501 }, (_, at) => ({ node: { id: `n${at}` } })))
  await world.clock.advance(10_000)
  for (let at = 0; at < 200; at++) await world.register(`n${at}`)
  await world.clock.advance(24_000)
  assert.equal(world.store.view().get('node', 'n500')?.status?.state, 'down')
})

test('a removed node cannot register', async () => {
  await using world = await setUp()
  await rejectsWith(world.register('gone'), 'not-found', 'node-not-registered')
})

test("the dispatcher refuses a node's fourth registration within 8 s", async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  for (let i = 0; i < 3; i++) await world.register('n1')
  await rejectsWith(world.register('n1'), 'unavailable', 'too-many-registrations')
  await world.clock.advance(8_001)
  await world.register('n1')
})

test('a node whose heartbeats stop is down after three periods and has to register again', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  const { message } = await world.register('n1')
  await world.clock.advance(10_000)
  const { periodMs } = await world.dispatcher.heartbeat(
    { sessionId: message.sessionId, appliedNetworks: [] },
    world.context('n1'),
  )
  assert(periodMs >= 4_500 && periodMs <= 5_500, String(periodMs))
  await world.clock.advance(14_000)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'ready')
  await world.clock.advance(1_001)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'down')
  assert.equal(world.store.view().get('node', 'n1')?.status?.message, 'heartbeat failure')
  assert.equal(world.store.view().get('node', 'n1')?.downSinceMs, world.clock.nowMs() - 1)
  await rejectsWith(
    world.dispatcher.heartbeat({ sessionId: message.sessionId, appliedNetworks: [] }, world.context('n1')),
    'not-found',
    'node-not-registered',
  )
})

test('a status report counts as a heartbeat', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  const { sessionId } = (await world.register('n1')).message
  await world.clock.advance(14_000)
  await world.dispatcher.updateTaskStatus({ sessionId, updates: [] }, world.context('n1'))
  await world.clock.advance(14_000)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'ready')
})

for (const [others, beatSeconds, downSeconds] of [
  [6, 5, 15],
  [5, 10, 15],
  [6, 10, 90],
] as const)
  test(`beside ${others} nodes beating every ${beatSeconds} s, a silent one lasts ${downSeconds} s`, async () => {
    const ids = Array.from({ length: others }, (_, at) => `n${at}`)
    await using world = await setUp([...ids, 'silent'].map(id => ({ node: { id } })))
    const sessions = new Map<string, string>()
    for (const id of ids) sessions.set(id, (await world.register(id)).message.sessionId)
    await world.register('silent')
    let seconds = 0
    for (; seconds < 100 && world.store.view().get('node', 'silent')?.status?.state === 'ready'; seconds += 5) {
      for (const [id, sessionId] of seconds % beatSeconds === 0 ? sessions : [])
        await world.dispatcher.heartbeat({ sessionId, appliedNetworks: [] }, world.context(id))
      await world.clock.advance(5_000)
    }
    assert.equal(seconds, downSeconds)
  })

test('a node whose machine shuts down is down at once, until it registers again', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  const { message } = await world.register('n1')
  await world.dispatcher.heartbeat(
    { sessionId: message.sessionId, appliedNetworks: [], goingDown: true },
    world.context('n1'),
  )
  assert.deepEqual(world.store.view().get('node', 'n1')?.status, {
    state: 'down',
    message: 'the machine is going down',
    addr: '10.77.0.9',
  })
  await rejectsWith(
    world.dispatcher.heartbeat({ sessionId: message.sessionId, appliedNetworks: [] }, world.context('n1')),
    'not-found',
    'node-not-registered',
  )
  await world.register('n1')
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'ready')
})

for (const hasNewLeader of [false, true])
  test(`a daemon that announced its restart has 90 s, ${hasNewLeader ? 'with' : 'without'} a new leader`, async () => {
    await using world = await setUp([{ node: { id: 'n1' } }])
    const { sessionId } = (await world.register('n1')).message
    await world.dispatcher.heartbeat({ sessionId, appliedNetworks: [], restarting: true }, world.context('n1'))
    await world.dispatcher.heartbeat({ sessionId, appliedNetworks: [] }, world.context('n1'))
    await using next = createDispatcher(world)
    if (hasNewLeader) {
      await world.dispatcher.markDisconnected()
      await world.dispatcher[Symbol.asyncDispose]()
      await next.start()
    }
    await world.clock.advance(89_000)
    assert.equal(world.store.view().get('node', 'n1')?.status?.message, 'the daemon is restarting')
    assert.equal(world.store.view().get('node', 'n1')?.status?.isRestarting, true)
    await world.clock.advance(1_001)
    assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'down')
  })

/**
 * n1 announces a restart, and each witness then reports one probe with each heartbeat.
 * @param witnesses by node id: whether its probe at that second is answered
 * @returns the second at which n1 is down, within a minute
 */
async function secondOfLoss(
  witnesses: Readonly<Record<string, (second: number) => boolean>>,
  { answersProbes = true, hasNewLeader = false } = {},
): Promise<number | undefined> {
  await using first = await setUp(['n1', ...Object.keys(witnesses)].map(id => ({ node: { id } })))
  const { sessionId } = (await first.register('n1')).message
  const goodbye = { sessionId, appliedNetworks: [], restarting: true, answersProbes }
  await first.dispatcher.heartbeat(goodbye, first.context('n1'))
  await first.clock.advance(1)
  await using world = hasNewLeader ? await first.elect() : first
  const agents = []
  for (const [id, isAnswered] of Object.entries(witnesses))
    agents.push({ id, isAnswered, sessionId: (await world.register(id)).message.sessionId, asked: [] as string[] })
  for (let second = 0; second <= 60; second += 5) {
    for (const { id, isAnswered, sessionId, asked } of agents) {
      const hosts = asked.splice(0).map(nodeId => ({ nodeId, isAnswered: isAnswered(second - 5), ageMs: 5_000 }))
      const request = { sessionId, appliedNetworks: [], probes: { hosts } }
      asked.push(...((await world.dispatcher.heartbeat(request, world.context(id))).probed?.ids ?? []))
    }
    await world.clock.advance(5_000)
    if (world.store.view().get('node', 'n1')?.status?.state === 'down') return second
  }
  return undefined
}

test('a host that goes silent during an announced restart is down 15 s after its last answer', async () => {
  assert.equal(await secondOfLoss({ n2: () => false }), 15)
  assert.equal(await secondOfLoss({ n2: second => second <= 20, n3: second => second <= 20 }), 35)
  assert.equal(await secondOfLoss({ n2: () => false }, { hasNewLeader: true }), 15)
})

test('a lost probe, or a node that cannot reach the host, does not end an announced restart', async () => {
  assert.equal(await secondOfLoss({ n2: second => second !== 20 }), undefined)
  assert.equal(await secondOfLoss({ n2: () => false, n3: () => false, n4: () => true }), undefined)
})

test('a host whose overlay networks did not work before its restart is not probed', async () => {
  assert.equal(await secondOfLoss({ n2: () => false }, { answersProbes: false }), undefined)
})

test('a shutdown needs the session id, except after an announced restart', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  const { sessionId } = (await world.register('n1')).message
  const goDown = () =>
    world.dispatcher.heartbeat({ sessionId: '', appliedNetworks: [], goingDown: true }, world.context('n1'))
  await rejectsWith(goDown(), 'invalid-argument', 'session-invalid')
  await world.dispatcher.heartbeat({ sessionId, appliedNetworks: [], restarting: true }, world.context('n1'))
  await world.clock.advance(1)
  await goDown()
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'down')
})

test('a restarted daemon has the usual deadline again', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  const { sessionId } = (await world.register('n1')).message
  await world.dispatcher.heartbeat({ sessionId, appliedNetworks: [], restarting: true }, world.context('n1'))
  await world.register('n1')
  assert.equal(world.store.view().get('node', 'n1')?.status?.message, '')
  await world.clock.advance(15_001)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'down')
})

test('a shorter heartbeat period does not bring down a node that has yet to learn of it', async () => {
  const spec = { annotations: { name: 'default' }, heartbeatPeriodNs: 60e9 }
  await using world = await setUp([{ node: { id: 'n1' } }, { cluster: { id: 'c', spec } }])
  const { sessionId } = (await world.register('n1')).message
  await world.dispatcher.heartbeat({ sessionId, appliedNetworks: [] }, world.context('n1'))
  await world.store.update(tx =>
    tx.update('cluster', make('Cluster', { ...tx.get('cluster', 'c'), spec: { ...spec, heartbeatPeriodNs: 5e9 } })),
  )
  await world.dispatcher.updateTaskStatus({ sessionId, updates: [] }, world.context('n1'))
  await world.clock.advance(60_000)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'ready')
})

test('a registration that waits for a quorum past the grace period does not bring the node down', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  await world.register('n1')
  await world.clock.advance(10_000)
  const release = world.holdWrites()
  const again = world.register('n1')
  await world.clock.advance(10_000)
  release()
  await again
  await world.clock.advance(1)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'ready')
})

test('the dispatcher refuses registrations after the end of its leadership', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  await world.dispatcher[Symbol.asyncDispose]()
  await rejectsWith(world.register('n1'), 'unavailable', 'not-leader')
})

test('a changed heartbeat period of the cluster takes effect at once', async () => {
  await using world = await setUp([
    { node: { id: 'n1' } },
    { cluster: { id: 'c', spec: { annotations: { name: 'default' }, heartbeatPeriodNs: 1e9 } } },
  ])
  await world.register('n1')
  await world.clock.advance(3_001)
  assert.equal(world.store.view().get('node', 'n1')?.status?.state, 'down')
})

test('a new leader marks nodes as unknown until they register, and as down after six silent periods', async () => {
  await using world = await setUp([
    { node: { id: 'n1', status: { state: 'ready' } } },
    { node: { id: 'n2', status: { state: 'ready' } } },
    { node: { id: 'n3', status: { state: 'down' } } },
  ])
  const state = (id: string) => world.store.view().get('node', id)?.status?.state
  assert.deepEqual(['n1', 'n2', 'n3'].map(state), ['unknown', 'unknown', 'down'])
  const { message } = await world.register('n1')
  for (let i = 0; i < 4; i++) {
    await world.clock.advance(7_500)
    await world.dispatcher.heartbeat({ sessionId: message.sessionId, appliedNetworks: [] }, world.context('n1'))
  }
  await world.clock.advance(1)
  assert.deepEqual(['n1', 'n2'].map(state), ['ready', 'down'])
  assert.equal(world.store.view().get('node', 'n2')?.status?.message, 'heartbeat failure for node in "unknown" state')
})

test('nodes are disconnected while they look for the next leader, and down after six silent periods', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }, { node: { id: 'n2' } }, { node: { id: 'n3' } }])
  for (const id of ['n1', 'n2']) await world.register(id)
  const state = (id: string) => world.store.view().get('node', id)?.status?.state
  await world.dispatcher.markDisconnected()
  assert.deepEqual(['n1', 'n2', 'n3'].map(state), ['disconnected', 'disconnected', 'unknown'])
  assert.equal(world.store.view().get('node', 'n1')?.status?.message, 'node is currently trying to find new manager')
  await world.dispatcher.markReconnected()
  assert.deepEqual(['n1', 'n2'].map(state), ['ready', 'ready'])
  await world.dispatcher.markDisconnected()
  await using next = createDispatcher(world)
  await next.start()
  assert.deepEqual(['n1', 'n2', 'n3'].map(state), ['disconnected', 'disconnected', 'unknown'])
  await next.session({ sessionId: '' }, world.context('n1'))[Symbol.asyncIterator]().next()
  assert.deepEqual(['n1', 'n2'].map(state), ['ready', 'disconnected'])
  await world.clock.advance(30_001)
  assert.equal(state('n2'), 'down')
})

test('marking nodes as disconnected delays the next leader by no more than a second', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  await world.register('n1')
  const release = world.holdWrites()
  const sent = world.dispatcher.markDisconnected()
  await world.clock.advance(1_001)
  await sent
  release()
})

test('a heartbeat with a wrong session id is refused', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  await world.register('n1')
  await rejectsWith(
    world.dispatcher.heartbeat({ sessionId: 'other', appliedNetworks: [] }, world.context('n1')),
    'invalid-argument',
    'session-invalid',
  )
})

test('the assignments stream begins with the complete set, dependencies first, then sends changes', async () => {
  const task = {
    id: 't1',
    serviceId: 's1',
    nodeId: 'n1',
    desiredState: 'running',
    status: { state: 'assigned' },
    networks: [attachment('10.0.1.5')],
    spec: {
      container: {
        image: 'i',
        secrets: [{ secretId: 'sec', secretName: 'S' }],
        configs: [{ configId: 'cfg', configName: 'C' }],
      },
    },
  } as const
  await using world = await setUp([
    { node: { id: 'n1', attachments: [attachment('10.0.1.2')] } },
    NET,
    { secret: { id: 'sec' } },
    { config: { id: 'cfg' } },
    { task },
  ])
  const stream = await world.assignments('n1')
  const first = await stream.next()
  assert.equal(first.type, 'complete')
  assert.deepEqual(kinds(first), ['update secret sec', 'update config cfg', 'update network net', 'update task t1'])
  await world.setState('t1', 'running')
  const second = await stream.next()
  assert.equal(second.type, 'incremental')
  assert.equal(second.appliesTo, first.resultsIn)
  assert.deepEqual(kinds(second), ['update network net'], 'the status is not echoed, but the endpoint is ready now')
  await world.setDesired('t1', 'shutdown')
  const third = await stream.next()
  assert.deepEqual(kinds(third), ['update network net', 'update task t1'])
  assert.equal(third.changes[0]?.assignment?.network?.endpoints[0]?.ready, false, 'out of DNS before it is stopped')
  await world.setState('t1', 'shutdown')
  assert.deepEqual(kinds(await stream.next()), ['update network net', 'remove config cfg', 'remove secret sec'])
})

test('a node gets only the tasks that differ from those that it has', async () => {
  const task = (id: string, state: TaskState = 'running', desiredState: TaskState = 'running') =>
    make('Task', { id, nodeId: 'n1', desiredState, status: { state } })
  const stored = [task('same'), task('ended'), task('stopped', 'running', 'shutdown'), task('new')]
  await using world = await setUp([{ node: { id: 'n1' } }, ...stored.map(each => ({ task: each }))])
  const digests = [task('same'), task('ended', 'failed'), task('stopped'), task('gone')].map(held =>
    assignmentDigest({ task: held }),
  )
  const stream = await world.assignments('n1', { held: { digests } })
  const first = await stream.next()
  assert.deepEqual(kinds(first), ['update task ended', 'update task new', 'update task stopped'])
  assert.deepEqual(first.stale?.digests, digests.slice(1))
  await world.store.update(tx => tx.remove('task', 'same'))
  assert.deepEqual(kinds(await stream.next()), ['remove task same'])
})

test("a deleted task is removed from its node's assignments", async () => {
  await using world = await setUp([
    { node: { id: 'n1' } },
    { task: { id: 't1', nodeId: 'n1', desiredState: 'remove', status: { state: 'shutdown' } } },
  ])
  const stream = await world.assignments('n1')
  assert.deepEqual(kinds(await stream.next()), ['update task t1'])
  await world.store.update(tx => tx.remove('task', 't1'))
  assert.deepEqual(kinds(await stream.next()), ['remove task t1'])
})

test('a task waits until its node has an address on its networks', async () => {
  await using world = await setUp([
    { node: { id: 'n1' } },
    NET,
    {
      task: {
        id: 't1',
        nodeId: 'n1',
        desiredState: 'running',
        status: { state: 'assigned' },
        networks: [attachment('10.0.1.5')],
      },
    },
  ])
  const stream = await world.assignments('n1')
  assert.deepEqual(kinds(await stream.next()), [])
  await world.store.update(tx => {
    const node = tx.get('node', 'n1')
    assert(node !== undefined)
    tx.update('node', { ...node, attachments: [make('NetworkAttachment', attachment('10.0.1.2'))] })
  })
  assert.deepEqual(kinds(await stream.next()), ['update network net', 'update task t1'])
})

test('a task that is to stop before it started is sent to its node without its removed network', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }, NET])
  const stream = await world.assignments('n1')
  assert.deepEqual(kinds(await stream.next()), [])
  const waiting = make('Task', {
    id: 't1',
    nodeId: 'n1',
    desiredState: 'running',
    status: { state: 'assigned' },
    networks: [attachment('10.0.1.5')],
  })
  await world.store.update(tx => {
    tx.create('task', waiting)
  })
  await world.store.update(tx => {
    tx.remove('network', 'net')
    tx.update('task', { ...waiting, meta: tx.get('task', 't1')?.meta ?? waiting.meta, desiredState: 'remove' })
  })
  assert.deepEqual(kinds(await stream.next()), ['update task t1'])
})

test('a network that hosts create by themselves is sent only to nodes with live tasks on it', async () => {
  await using world = await setUp([
    { node: { id: 'n1' } },
    {
      network: {
        id: 'wire',
        spec: { annotations: { name: 'wire' }, driver: { name: 'macvlan' }, configFrom: 'conf' },
        state: { driver: 'macvlan' },
      },
    },
  ])
  const stream = await world.assignments('n1')
  assert.deepEqual(kinds(await stream.next()), [])
  const task = make('Task', {
    id: 't1',
    nodeId: 'n1',
    desiredState: 'running',
    status: { state: 'assigned' },
    networks: [{ networkId: 'wire' }],
  })
  await world.store.update(tx => tx.create('task', task))
  const message = await stream.next()
  assert.deepEqual(kinds(message), ['update network wire', 'update task t1'])
  const table = message.changes[0]?.assignment?.network
  assert.deepEqual([table?.name, table?.driver, table?.configFrom, table?.endpoints], ['wire', 'macvlan', 'conf', []])
  await world.store.update(tx => {
    tx.update('task', { ...task, status: make('TaskStatus', { state: 'failed' }), meta: tx.get('task', 't1')?.meta })
  })
  assert.deepEqual(kinds(await stream.next()), ['remove network wire'])
})

test('the table names endpoints, peers, virtual IPs and their ready backends', async () => {
  const at = (id: string, nodeId: string, address: string, state: TaskState) =>
    ({
      task: {
        id,
        serviceId: 's1',
        nodeId,
        desiredState: 'running',
        status: { state, container: { containerId: 'c0ffee00c0ffee00' } },
        annotations: { name: `web.1.${id}` },
        networks: [attachment(address)],
      },
    }) as const
  await using world = await setUp([
    NET,
    at('t1', 'n1', '10.0.1.5', 'running'),
    at('t2', 'n2', '10.0.1.6', 'starting'),
    at('t3', 'n2', '10.0.1.7', 'failed'),
    { node: { id: 'n1', attachments: [attachment('10.0.1.2')], description: { dataAddress: '192.168.0.1' } } },
    { node: { id: 'n2', attachments: [attachment('10.0.1.3')], status: { addr: '192.168.0.2' } } },
    {
      service: {
        id: 's1',
        spec: { annotations: { name: 'web' }, task: { networks: [{ target: 'net', aliases: ['w'] }] } },
        endpoint: { virtualIps: [{ networkId: 'net', address: '10.0.1.4/24' }] },
      },
    },
  ])
  const first = await (await world.assignments('n1')).next()
  const table = first.changes[0]?.assignment?.network
  assert.equal(table?.nodeAddress, '10.0.1.2/24')
  assert.deepEqual(table.nodes, [{ nodeId: 'n2', address: '10.0.1.3', dataAddress: '192.168.0.2' }])
  assert.deepEqual(
    table.endpoints.map(endpoint => [endpoint.taskId, endpoint.address, endpoint.ready]),
    [
      ['t1', '10.0.1.5', true],
      ['t2', '10.0.1.6', false],
    ],
  )
  assert.deepEqual(table.endpoints[0]?.names, ['web.1.t1', 'c0ffee00c0ff'])
  assert.deepEqual(table.services, [
    {
      serviceId: 's1',
      name: 'web',
      virtualIp: '10.0.1.4',
      names: ['web', 'w'],
      backends: ['10.0.1.5'],
      ports: [],
      hostIps: {},
      httpLabels: {},
      reaches: [],
      backends6: [],
    },
  ])
})

test("a status report moves a task only forward, and is taken only from the task's node", async () => {
  await using world = await setUp([
    { node: { id: 'n1' } },
    { node: { id: 'n2' } },
    { task: { id: 't1', nodeId: 'n1', status: { state: 'assigned' } } },
  ])
  const { message } = await world.register('n1')
  const report = (nodeId: string, sessionId: string, state: TaskState) =>
    world.dispatcher.updateTaskStatus(
      {
        sessionId,
        updates: [
          { taskId: 't1', status: make('TaskStatus', { state, timestampMs: 7 }) },
          { taskId: 'unknown', status: make('TaskStatus', { state }) },
        ],
      },
      world.context(nodeId),
    )
  await report('n1', message.sessionId, 'running')
  await report('n1', message.sessionId, 'preparing')
  const status = world.store.view().get('task', 't1')?.status
  assert.deepEqual([status?.state, status?.appliedBy, status?.appliedAtMs], ['running', 'm1', world.clock.nowMs()])
  const other = await world.register('n2')
  await rejectsWith(report('n2', other.message.sessionId, 'failed'), 'permission-denied', 'foreign-task')
})

test('the assignments stream sends changes at once when idle, and gathers them under load', async () => {
  await using world = await setUp([{ node: { id: 'n1' } }])
  const stream = await world.assignments('n1')
  await stream.next()
  const create = (id: string) =>
    world.store.update(tx => tx.create('task', make('Task', { id, nodeId: 'n1', status: { state: 'assigned' } })))
  for (let i = 0; i < 10; i++) {
    await create(`a${i}`)
    assert.deepEqual(kinds(await stream.next()), [`update task a${i}`])
  }
  const next = stream.next()
  await create('b1')
  await create('b2')
  await world.clock.advance(100)
  assert.deepEqual(kinds(await next), ['update task b1', 'update task b2'])
})

test('a busy leader of a large cluster gathers the tasks of a node, until more than tasks has changed', async t => {
  await using world = await setUp(Array.from({ length: 501 }, (_, at) => ({ node: { id: `n${at}` } })))
  const sleep = t.mock.method(world.clock, 'sleep', async () => {})
  const nodeIds = Array.from({ length: 52 }, (_, at) => `n${at}`)
  const got = new Map<string, readonly string[]>()
  for (const nodeId of nodeIds) {
    const stream = await world.assignments(nodeId)
    await stream.next()
    void stream.next().then(message => got.set(nodeId, kinds(message)))
  }
  let endRound = (): void => {}
  sleep.mock.mockImplementation(() => new Promise<void>(resolve => (endRound = resolve)))
  for (const name of ['a', 'b']) {
    await world.store.update(tx => {
      for (const nodeId of nodeIds)
        tx.create('task', make('Task', { id: `${name}-${nodeId}`, nodeId, status: { state: 'assigned' } }))
    })
    await nextTurn()
    assert.equal(got.size, 50)
  }
  await world.store.update(tx => tx.update('node', tx.get('node', 'n51') ?? assert.fail()))
  await nextTurn()
  assert.deepEqual([got.get('n50'), got.get('n51')], [undefined, ['update task a-n51', 'update task b-n51']])
  endRound()
  await nextTurn()
  assert.deepEqual(got.get('n50'), ['update task a-n50', 'update task b-n50'])
})

test('the dispatcher delays the next version of a large network table in proportion to its size', async () => {
  const endpoint = (at: number) =>
    ({
      id: `t${at}`,
      nodeId: 'n2',
      status: { state: 'running' },
      desiredState: 'running',
      networks: [attachment(`10.0.${at >> 8}.${at & 255}`)],
    }) as const
  const tasks = Array.from({ length: 1000 }, (_, at) => ({ task: endpoint(at) }))
  await using world = await setUp([
    { node: { id: 'n1', attachments: [attachment('10.0.9.2')] } },
    { node: { id: 'n2' } },
    NET,
    ...tasks,
  ])
  const stream = await world.assignments('n1')
  const endpoints = (message: AssignmentsMessage): number =>
    message.changes[0]?.assignment?.network?.endpoints.length ?? 0
  assert.equal(endpoints(await stream.next()), 1000)
  const create = (at: number) => world.store.update(tx => tx.create('task', make('Task', endpoint(at))))
  await create(1000)
  assert.equal(endpoints(await stream.next()), 1001, 'the first at once')
  let isSent = false
  const next = stream.next().finally(() => {
    isSent = true
  })
  await create(1001)
  await create(1002)
  await world.clock.advance(15)
  assert.equal(isSent, false)
  await world.clock.advance(15)
  assert.equal(endpoints(await next), 1003)
})

test("a task's node gets an answer once all load balancers have removed the task", async () => {
  const on = (address: string) => ({ attachments: [attachment(address)] })
  await using world = await setUp([
    { node: { id: 'n1', ...on('10.0.1.2') } },
    { node: { id: 'n2', ...on('10.0.1.3') } },
    NET,
    {
      task: {
        id: 't1',
        nodeId: 'n1',
        desiredState: 'running',
        status: { state: 'running' },
        networks: [attachment('10.0.1.5')],
      },
    },
  ])
  const sessions = await Promise.all(['n1', 'n2'].map(async id => ({ id, ...(await world.register(id)) })))
  await world.setDesired('t1', 'shutdown')
  let isWithdrawn = false
  const withdrawn = world.dispatcher.awaitBalancers({ taskId: 't1', withdrawn: true }, world.context('n1'))
  void withdrawn.then(() => {
    isWithdrawn = true
  })
  for (const { id, message } of sessions) {
    await world.clock.advance(0)
    assert.equal(isWithdrawn, false)
    const appliedNetworks = [{ networkId: 'net', revision: world.store.view().version }]
    await world.dispatcher.confirmNetworks({ sessionId: message.sessionId, appliedNetworks }, world.context(id))
  }
  assert.deepEqual(await withdrawn, { silentNodeIds: [] })
})

test('an agent that accepts incremental network tables gets the differences, others the whole table', async () => {
  const running = { state: 'running' } as const
  const task = (id: string, address: string) =>
    ({ id, nodeId: 'n2', status: running, desiredState: 'running', networks: [attachment(address)] }) as const
  await using world = await setUp([
    { node: { id: 'n1', attachments: [attachment('10.0.1.2')] } },
    { node: { id: 'n2', attachments: [attachment('10.0.1.3')] } },
    NET,
    { task: task('t1', '10.0.1.5') },
    { task: task('t2', '10.0.1.6') },
  ])
  const [brief, whole] = [await world.assignments('n1', { takesNetworkChanges: true }), await world.assignments('n2')]
  const tableOf = ({ changes }: AssignmentsMessage): NetworkTable | undefined =>
    changes.flatMap(({ assignment }) => assignment?.network ?? [])[0]
  const first = tableOf(await brief.next())
  assert.deepEqual([first?.endpoints.length, first?.changes], [2, undefined])
  await whole.next()
  await world.store.update(tx => {
    tx.remove('task', 't1')
    tx.create('task', make('Task', task('t3', '10.0.1.7')))
  })
  const second = tableOf(await brief.next())
  assert.deepEqual(
    second?.endpoints.map(({ taskId }) => taskId),
    ['t3'],
  )
  assert.deepEqual(second.changes, {
    since: first?.revision,
    goneEndpoints: ['t1'],
    goneNodes: [],
    goneServices: [],
  })
  const all = tableOf(await whole.next())
  assert.deepEqual([all?.endpoints.map(({ taskId }) => taskId), all?.changes], [['t2', 't3'], undefined])
})

test('the end of the leadership disconnects all sessions', async () => {
  const world = await setUp([{ node: { id: 'n1' } }])
  const { session } = await world.register('n1')
  const last = session.next()
  await world.dispatcher[Symbol.asyncDispose]()
  assert.equal((await last).value?.disconnect, true)
  assert.equal((await session.next()).done, true)
})

test('the session stream sends a changed node or list of managers', async () => {
  await using world = await setUp([{ node: { id: 'n1', spec: {} } }])
  const { session } = await world.register('n1')
  const next = session.next()
  await world.store.update(tx => {
    const node = tx.get('node', 'n1')
    assert(node?.spec !== undefined)
    tx.update('node', { ...node, spec: { ...node.spec, role: 'manager' } })
  })
  assert.equal((await next).value?.node?.spec?.role, 'manager')
})

function kinds(message: AssignmentsMessage): string[] {
  return message.changes.map(({ action, assignment }) => {
    const { task, secret, config, network } = assignment ?? {}
    if (task !== undefined) return `${action} task ${task.id}`
    if (secret !== undefined) return `${action} secret ${secret.id}`
    return config === undefined ? `${action} network ${network?.networkId}` : `${action} config ${config.id}`
  })
}

async function rejectsWith(promise: Promise<unknown>, kind: string, code: string): Promise<void> {
  await assert.rejects(
    promise,
    (error: unknown) => error instanceof ShoalError && error.kind === kind && error.code === code,
  )
}

async function setUp(objects: readonly Draft<StoreObject>[] = []) {
  const clock = new FakeClock()
  const { store, proposer } = await createTestStore({ objects })
  const dispatcher = createDispatcher({ store, clock })
  await dispatcher.start()
  return new World(clock, store, proposer, dispatcher)
}

function createDispatcher({ store, clock }: Pick<World, 'store' | 'clock'>): Dispatcher {
  return new Dispatcher({
    store,
    clock,
    random: new SeededRandom(1),
    logger: new MemoryLogger(),
    managerId: 'm1',
    localAddress: '10.77.0.1',
    managers: () => [{ nodeId: 'm1', addr: 'm1:2377', weight: 10 }],
  })
}

class World implements AsyncDisposable {
  readonly clock: FakeClock
  readonly store: ReplicatedStore
  readonly dispatcher: Dispatcher
  readonly #proposer: MemoryProposer
  readonly #stop = new AbortController()

  constructor(clock: FakeClock, store: ReplicatedStore, proposer: MemoryProposer, dispatcher: Dispatcher) {
    this.clock = clock
    this.store = store
    this.#proposer = proposer
    this.dispatcher = dispatcher
  }

  /** Ends this leadership, and starts the next. */
  async elect(): Promise<World> {
    await this.dispatcher[Symbol.asyncDispose]()
    const next = createDispatcher(this)
    await next.start()
    return new World(this.clock, this.store, this.#proposer, next)
  }

  /** Blocks writes, as without a quorum, until the returned function is called. */
  holdWrites(): () => void {
    let release = (): void => {}
    this.#proposer.held = new Promise<void>(resolve => {
      release = resolve
    })
    return release
  }

  context(nodeId: string): RpcContext {
    return {
      identity: { nodeId, role: 'worker', clusterId: 'c' },
      remoteAddress: '10.77.0.9',
      isLocal: false,
      signal: this.#stop.signal,
      metadata: {},
    }
  }

  async register(nodeId: string): Promise<{ message: SessionMessage; session: SessionStream }> {
    const description = make('NodeDescription', { hostname: `host-${nodeId}` })
    const session = this.#session({ description, sessionId: '' }, nodeId)
    const { value: message } = await session.next()
    assert(message !== undefined)
    return { message, session }
  }

  /** Registers a node without a description and opens its assignments. */
  async assignments(nodeId: string, abilities = {}): Promise<{ next(): Promise<AssignmentsMessage> }> {
    const { value: message } = await this.#session({ sessionId: '' }, nodeId).next()
    const stream = this.dispatcher
      .assignments({ ...abilities, sessionId: message?.sessionId ?? '' }, this.context(nodeId))
      [Symbol.asyncIterator]()
    return {
      next: async () => {
        const next = await stream.next()
        assert(next.done !== true)
        return next.value
      },
    }
  }

  #session(request: SessionRequest, nodeId: string): SessionStream {
    return this.dispatcher.session(request, this.context(nodeId))[Symbol.asyncIterator]() as SessionStream
  }

  async setState(id: string, state: TaskState): Promise<void> {
    await this.store.update(tx => {
      const task = tx.get('task', id)
      assert(task?.status !== undefined)
      tx.update('task', { ...task, status: { ...task.status, state } })
    })
  }

  async setDesired(id: string, desiredState: TaskState): Promise<void> {
    await this.store.update(tx => {
      const task = tx.get('task', id)
      assert(task !== undefined)
      tx.update('task', { ...task, desiredState })
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new Error('test is over'))
    await this.dispatcher[Symbol.asyncDispose]()
  }
}
