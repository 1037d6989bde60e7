import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Node, StoreObject, Task, TaskState } from '../../src/api/generated/objects.ts'
import type { HostSettings, TaskSpec, DeviceRequest } from '../../src/api/generated/specs.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { StoreView } from '../store/object-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { planPlacements } from './plan-placements.ts'

const NOW_MS = 1_700_000_000_000

function node(id: string, rest: Draft<Node> = {}): Draft<StoreObject> {
  return { node: { id, status: { state: 'ready' }, spec: { availability: 'active' }, ...rest } }
}

function labelled(id: string, labels: Record<string, string>): Draft<StoreObject> {
  return node(id, { spec: { availability: 'active', annotations: { labels } } })
}

function task(id: string, spec: Draft<TaskSpec> = {}, rest: Draft<Task> = {}): Draft<StoreObject> {
  return {
    task: {
      id,
      serviceId: 's',
      desiredState: 'running',
      status: { state: 'pending', message: 'pending task scheduling' },
      spec,
      ...rest,
    },
  }
}

const at = (state: TaskState, nodeId: string, more: Draft<Task> = {}): Draft<Task> => ({
  nodeId,
  status: { state, appliedAtMs: NOW_MS },
  ...more,
})
const many = (count: number, spec: Draft<TaskSpec> = {}): Draft<StoreObject>[] =>
  Array.from({ length: count }, (_, i) => task(`p${i}`, spec, { slot: i + 1 }))

async function viewOf(...objects: Draft<StoreObject>[]): Promise<StoreView> {
  return (
    await createTestStore({
      objects: [
        { service: { id: 's', spec: { annotations: { name: 'web' }, replicated: { replicas: 1 } } } },
        ...objects,
      ],
    })
  ).store.view()
}

/** The number of tasks placed on each node, and the reasons for the others. */
async function outcome(...objects: Draft<StoreObject>[]): Promise<Record<string, number | string>> {
  const result: Record<string, number | string> = {}
  for (const placement of planPlacements(await viewOf(...objects), NOW_MS).placements) {
    if (placement.kind === 'assign') result[placement.nodeId] = Number(result[placement.nodeId] ?? 0) + 1
    if (placement.kind === 'explain') result['err'] = placement.err
  }
  return result
}

test('tasks of a service are spread evenly, counting those that are there', async () => {
  assert.deepEqual(
    await outcome(
      node('a'),
      node('b'),
      task('r1', {}, at('running', 'a')),
      task('r2', {}, at('running', 'a')),
      ...many(4),
    ),
    { a: 1, b: 3 },
  )
})

test('a successor goes to the node that has fetched its image, but not to one that has failed to', async () => {
  const placed = (fetched: { specVersion: number; hasImages: boolean }): Promise<unknown> =>
    outcome(
      node('a'),
      node('b'),
      task('other', {}, at('running', 'b', { serviceId: 'x' })),
      task('old', {}, { nodeId: 'b', desiredState: 'shutdown', status: { state: 'running', fetched } }),
      task('new', {}, { specVersion: 2, restart: { predecessorId: 'old' } }),
    )
  assert.deepEqual(await placed({ specVersion: 2, hasImages: true }), { b: 1 })
  assert.deepEqual(await placed({ specVersion: 2, hasImages: false }), { a: 1 })
  assert.deepEqual(await placed({ specVersion: 1, hasImages: true }), { a: 1 })
})

test('a rollback, and the successor of a rejected task, go to the node that ran the image', async () => {
  for (const [image, state] of [
    ['v2', 'failed'],
    ['v1', 'rejected'],
  ] as const) {
    const placed = await outcome(
      node('a'),
      node('b'),
      task('other', {}, at('running', 'b', { serviceId: 'x' })),
      task('first', { container: { image: 'v1' } }, at('shutdown', 'b')),
      task('second', { container: { image } }, at(state, 'a', { restart: { predecessorId: 'first' } })),
      task('third', { container: { image: 'v1' } }, { restart: { predecessorId: 'second' } }),
    )
    assert.deepEqual(placed, { b: 1 })
  }
})

test('among nodes with equal tasks of the service the scheduler takes the one with fewest in all', async () => {
  const other = { serviceId: 'other' }
  assert.deepEqual(await outcome(node('a'), node('b'), task('r1', {}, at('running', 'a', other)), ...many(1)), { b: 1 })
})

test('nodes that are not ready or not active get no tasks, and the explanation counts them', async () => {
  const down = node('a', { status: { state: 'down' } })
  const drained = node('b', { spec: { availability: 'drain' } })
  assert.deepEqual(await outcome(down, ...many(1)), { err: 'no suitable node (1 node not available for new tasks)' })
  assert.deepEqual(await outcome(down, drained, ...many(1)), {
    err: 'no suitable node (2 nodes not available for new tasks)',
  })
  assert.deepEqual(await outcome(...many(1)), { err: 'no suitable node' })
})

test('a node with a full disk gets no tasks', async () => {
  const full = node('full', { description: { diskProblem: 'no space left on the disk of /var/lib/shoal' } })
  assert.deepEqual(await outcome(full, node('a'), ...many(2)), { a: 2 })
  assert.deepEqual(await outcome(full, ...many(1)), { err: 'no suitable node (no space left on the disk of 1 node)' })
})

test('a nearly full node gets only tasks that replace others and fit no other node', async () => {
  const pressed = (id: string, isNearlyFull: boolean) => node(id, { description: { diskPressure: { isNearlyFull } } })
  const [full, restart] = [pressed('full', true), { predecessorId: 'old' }]
  const err = 'no suitable node (disk nearly full on 1 node)'
  assert.deepEqual(await outcome(full, pressed('filling', false), ...many(2), task('r', {}, { restart })), {
    filling: 3,
  })
  assert.deepEqual(await outcome(full, ...many(2), task('r', {}, { slot: 3, restart })), { full: 1, err })
  assert.deepEqual(await outcome(full, task('global', {}, { nodeId: 'full' })), { err })
  const earlier = (nodeId: string) =>
    task('earlier', {}, { nodeId, desiredState: 'shutdown', status: { state: 'shutdown', container: { pid: 0 } } })
  assert.deepEqual(await outcome(full, earlier('full'), task('global', {}, { nodeId: 'full' })), { full: 1 })
  assert.deepEqual(await outcome(full, earlier('other'), task('global', {}, { nodeId: 'full' })), { err })
  assert.deepEqual(await outcome(full, task('global', {}, { nodeId: 'full', restart })), { full: 1 })
  assert.deepEqual(await outcome(full, task('r', { placement: { constraints: ['node.id==a'] } }, { restart })), {
    err: 'no suitable node (scheduling constraints not satisfied on 1 node)',
  })
})

test('a disk is not blamed on a node that the task could not use anyway', async () => {
  const full = node('full', { description: { diskPressure: { isNearlyFull: true } } })
  assert.deepEqual(await outcome(full, task('typo', { placement: { constraints: ['node.labels.gpu==ture'] } })), {
    err: 'no suitable node (scheduling constraints not satisfied on 1 node)',
  })
})

test('reservations fill a node, also those of stopping tasks; only its first failing filter counts', async () => {
  const spec = {
    resources: { reservations: { nanoCpus: 1e9, memoryBytes: 10 } },
    placement: { constraints: ['node.labels.disk==ssd'] },
  }
  const sized = (id: string, labels: Record<string, string>): Draft<StoreObject> =>
    node(id, {
      spec: { availability: 'active', annotations: { labels } },
      description: { resources: { nanoCpus: 2e9, memoryBytes: 100 } },
    })
  const stopping = task(
    'r',
    { resources: { reservations: { nanoCpus: 1e9 } } },
    at('running', 'a', { desiredState: 'shutdown' }),
  )
  assert.deepEqual(await outcome(sized('a', { disk: 'ssd' }), sized('b', {}), node('c'), stopping, ...many(3, spec)), {
    a: 1,
    err: 'no suitable node (insufficient resources on 2 nodes; scheduling constraints not satisfied on 1 node)',
  })
})

test('generic resources are claimed by name or by count', async () => {
  const gpu = node('a', {
    description: {
      resources: {
        generic: [
          { kind: 'gpu', named: 'g1' },
          { kind: 'gpu', named: 'g2' },
          { kind: 'ssd', discrete: 1 },
        ],
      },
    },
  })
  const wants = { resources: { reservations: { generic: [{ kind: 'gpu', discrete: 1 }] } } }
  const used = task('r', wants, at('running', 'a', { genericResources: [{ kind: 'gpu', named: 'g1' }] }))
  const plan = planPlacements(await viewOf(gpu, used, ...many(2, wants)), NOW_MS)
  assert.deepEqual(
    plan.placements.map(p => (p.kind === 'assign' ? p.generic : p.kind)),
    [[{ kind: 'gpu', named: 'g2' }], 'explain'],
  )
  assert.equal(plan.unplaced, 1)
})

const gpus = (request: Draft<DeviceRequest>): Draft<TaskSpec> => ({
  container: { host: { deviceRequests: [{ capabilities: ['gpu'], ...request }] } },
})

/** The cards, a and b, that one node gives to tasks of these specs; "-" for a task that stays pending. */
async function cardsFor(specs: readonly Draft<TaskSpec>[], ...running: Draft<StoreObject>[]): Promise<string> {
  const generic = ['a', 'b'].map((id, i) => ({ kind: 'gpu', named: `nvidia.com/gpu=GPU-1${id}`, aliases: `${i}` }))
  const host = node('a', { description: { capability: CAPABILITY, resources: { generic } } })
  const tasks = specs.map((spec, i) => task(`p${i}`, spec, { specVersion: i + 1 }))
  return planPlacements(await viewOf(host, ...running, ...tasks), NOW_MS)
    .placements.map(p => (p.kind === 'assign' ? p.generic.map(({ named }) => named?.at(-1)).join('') : '-'))
    .join(' ')
}

test('a GPU has one task however it is asked for, or only tasks that ask to share it', async () => {
  const [one, all, first] = [gpus({ count: 1 }), gpus({ count: -1 }), gpus({ deviceIds: ['0'] })]
  const shared = gpus({ count: 1, options: { shared: 'true' } })
  const byCdi = gpus({ driver: 'cdi', deviceIds: ['nvidia.com/gpu=GPU-1a'] })
  const generic = { resources: { reservations: { generic: [{ kind: 'NVIDIA-GPU', discrete: 1 }] } } }
  assert.equal(await cardsFor([one, generic, one, generic]), 'a b - -')
  assert.equal(await cardsFor([all, one, shared]), 'ab - -')
  assert.equal(await cardsFor([first, byCdi, all, gpus({ deviceIds: ['2'] }), { ...all, ...generic }]), 'a - - - b')
  assert.equal(await cardsFor([shared, shared, shared, one]), 'a b a -')
  assert.equal(await cardsFor([one, shared, shared]), 'a b b')
})

test('tasks and nodes of 0.2.0, which did not count GPUs, keep working', async () => {
  const one = gpus({ count: 1 })
  assert.equal(await cardsFor([one, one], task('r', one, at('running', 'a'))), 'b -')
  assert.deepEqual(await outcome(node('old', { description: { capability: 5 } }), ...many(1, one)), { old: 1 })
  assert.deepEqual(await outcome(node('new', { description: { capability: CAPABILITY } }), ...many(1, one)), {
    err: 'no suitable node (no GPU in the CDI files of 1 node)',
  })
})

test('host ports and the maximum per node limit a node to its share', async () => {
  const endpoint = { spec: { ports: [{ publishMode: 'host', publishedPort: 80, targetPort: 80 }] } } as const
  const ported = (id: string): Draft<StoreObject> => task(id, {}, { endpoint })
  assert.deepEqual(await outcome(node('a'), node('b'), ported('p1'), ported('p2'), ported('p3')), {
    a: 1,
    b: 1,
    err: 'no suitable node (host-mode port already in use on 2 nodes)',
  })
  assert.deepEqual(await outcome(node('a'), ...many(3, { placement: { replicasMax: 2 } })), {
    a: 2,
    err: 'no suitable node (max replicas per node limit exceed)',
  })
})

test('the scheduler marks start-first tasks that fit only once their predecessor has stopped', async () => {
  const ported: Draft<Task> = {
    endpoint: { spec: { ports: [{ publishMode: 'host', publishedPort: 80, targetPort: 80 }] } },
  }
  const single: Draft<TaskSpec> = { placement: { replicasMax: 1 } }
  const large: Draft<TaskSpec> = { resources: { reservations: { memoryBytes: 600 } } }
  const after = (predecessorId: string, more: Draft<Task> = {}): Draft<Task> => ({
    ...more,
    restart: { predecessorId, byUpdate: true },
  })
  const excluding = async (...objects: Draft<StoreObject>[]): Promise<readonly string[]> =>
    planPlacements(await viewOf(...objects), NOW_MS).placements.flatMap(placement =>
      placement.kind === 'explain' && placement.excludesPredecessor ? [placement.taskId] : [],
    )
  const a = node('a', { description: { resources: { memoryBytes: 1000 } } })
  const old = task('old', {}, at('running', 'a', ported))
  assert.deepEqual(await excluding(a, old, task('new', {}, after('old', ported))), ['new'])
  assert.deepEqual(
    await excluding(a, old, task('new', {}, { ...after('old', ported), nodeId: 'a' })),
    ['new'],
    'global',
  )
  assert.deepEqual(
    await excluding(a, task('old', single, at('running', 'a')), task('new', single, after('old'))),
    ['new'],
    'one for each node',
  )
  const other = task('other', {}, { ...at('running', 'b', ported), serviceId: 'other' })
  assert.deepEqual(await excluding(a, node('b'), old, other, task('new', {}, after('old', ported))), ['new'])
  assert.deepEqual(await excluding(a, node('b'), old, task('new', {}, after('old', ported))), [], 'b is free')
  const leaving = task('first', {}, at('running', 'b', { ...ported, desiredState: 'shutdown' }))
  assert.deepEqual(await excluding(a, node('b'), old, leaving, task('new', {}, after('old', ported))), [], 'b will be')
  assert.deepEqual(
    await excluding(a, task('old', large, at('running', 'a')), task('new', large, after('old'))),
    [],
    'others may give up memory',
  )
  const nowhere: Draft<TaskSpec> = { placement: { constraints: ['node.id==x'] } }
  assert.deepEqual(await excluding(a, old, task('new', nowhere, after('old', ported))), [], 'not there either')
})

test('the second of two start-first replacements waits for the place that the first one frees', async () => {
  const ported: Draft<Task> = {
    endpoint: { spec: { ports: [{ publishMode: 'host', publishedPort: 80, targetPort: 80 }] } },
  }
  const objects = ['1', '2'].flatMap(slot => [
    task(`old${slot}`, {}, at('running', `n${slot}`, ported)),
    task(`new${slot}`, {}, { ...ported, slot: Number(slot), restart: { predecessorId: `old${slot}`, byUpdate: true } }),
  ])
  const { placements } = planPlacements(await viewOf(node('n1'), node('n2'), node('n3'), ...objects), NOW_MS)
  assert.deepEqual(
    placements.map(each => [each.taskId, each.kind, each.kind === 'explain' && each.excludesPredecessor]),
    [
      ['new1', 'assign', false],
      ['new2', 'explain', false],
    ],
  )
})

test('a start-first task does not wait for a place that a superseded update would have freed', async () => {
  const limited: Draft<TaskSpec> = { placement: { replicasMax: 1 } }
  const superseded = { predecessorId: 'a2', byUpdate: true, updateStartedAtMs: NOW_MS - 1000 }
  const view = await viewOf(
    ...['n1', 'n2', 'n3'].map(id => node(id)),
    task('b1', limited, at('running', 'n1', { slot: 1 })),
    task('a2', limited, at('running', 'n2', { slot: 2 })),
    task('b2', limited, at('running', 'n3', { slot: 2, restart: superseded })),
    task('c1', limited, { slot: 1, restart: { predecessorId: 'b1', byUpdate: true } }),
  )
  const [placement] = planPlacements(view, NOW_MS).placements
  assert.equal(placement?.kind === 'explain' && placement.excludesPredecessor, true)
})

for (const [across, preferences] of [
  ['nodes', []],
  ['zones', [{ spreadDescriptor: 'node.labels.zone' }]],
] as const)
  test(`a start-first update keeps the replicas spread across ${across}`, async () => {
    const nodes = ['a', 'b'].map(id => labelled(id, { zone: id }))
    const old = (slot: number, nodeId: string): Draft<StoreObject> =>
      task(`old${slot}`, {}, at('running', nodeId, { slot }))
    const next = (slot: number, rest: Draft<Task> = {}): Draft<StoreObject> => {
      const restart = { predecessorId: `old${slot}`, byUpdate: true }
      return task(`new${slot}`, { placement: { preferences } }, { slot, specVersion: 2, restart, ...rest })
    }
    for (const [here, there] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      assert.deepEqual(await outcome(...nodes, old(1, here), old(2, there), next(1)), { [here]: 1 })
      const four = [old(1, here), old(2, here), old(3, there), old(4, there)]
      assert.deepEqual(await outcome(...nodes, ...four, next(1), next(2)), { [here]: 2 })
      assert.deepEqual(await outcome(...nodes, ...four, next(1, at('starting', here)), next(2)), { [here]: 1 })
      assert.deepEqual(await outcome(...nodes, old(1, here), next(1)), { [there]: 1 }, 'a free node comes first')
    }
  })

test("a node's label excludes tasks that need more powers than it allows", async () => {
  const careful = labelled('a', { 'shoal.allow': 'devices' })
  const asking = (host: Draft<HostSettings>): Draft<StoreObject>[] => many(1, { container: { host } })
  assert.deepEqual(await outcome(careful, ...asking({ devices: [{ pathOnHost: '/dev/a' }] })), { a: 1 })
  assert.match(String((await outcome(careful, ...asking({ pidMode: 'host' })))['err']), /does not allow .* on 1 node/)
})

test('platforms match by os and by architecture in either spelling', async () => {
  const arm = node('a', { description: { platform: { os: 'linux', architecture: 'aarch64' } } })
  assert.deepEqual(
    await outcome(arm, ...many(1, { placement: { platforms: [{ os: 'linux', architecture: 'arm64' }] } })),
    { a: 1 },
  )
  assert.deepEqual(
    await outcome(arm, ...many(1, { placement: { platforms: [{ os: 'linux', architecture: 'amd64' }] } })),
    {
      err: 'no suitable node (unsupported platform on 1 node)',
    },
  )
})

test('tasks on encrypted networks go only to nodes with keys, and the explanation counts the others', async () => {
  const sealed: Draft<StoreObject> = { network: { id: 'net', state: { options: { encrypted: '' } } } }
  const waiting = task('t', {}, { networks: [{ networkId: 'net' }] })
  const able = node('able', { description: { encryption: { keys: [{ generation: 1, publicKey: 'k', port: 4788 }] } } })
  const unable = node('unable', { description: { encryption: { problem: 'no WireGuard' } } })
  assert.deepEqual(await outcome(sealed, waiting, able, unable, node('old')), { able: 1 })
  assert.match(
    String((await outcome(sealed, waiting, unable, node('old')))['err']),
    /no encryption of networks on 2 nodes/,
  )
})

test('a node with many recent failures of the service is avoided', async () => {
  const failures = Array.from({ length: 4 }, (_, i) => task(`f${i}`, {}, at('failed', 'a')))
  assert.deepEqual(await outcome(node('a'), node('b'), ...failures, ...many(3)), { b: 3 })
  assert.deepEqual(await outcome(node('a'), node('b'), ...failures.slice(1), ...many(2)), { a: 1, b: 1 })
})

test('preferences even out branches level by level, and a full branch gives its share to the others', async () => {
  const spread = {
    placement: {
      preferences: [
        { spreadDescriptor: 'node.labels.zone' },
        { spreadDescriptor: 'nonsense' },
        { spreadDescriptor: 'node.labels.rack' },
      ],
    },
  }
  const nodes = [
    labelled('a1', { zone: 'a', rack: '1' }),
    labelled('a2', { zone: 'a', rack: '2' }),
    labelled('a3', { zone: 'a', rack: '2' }),
    labelled('b1', { zone: 'b' }),
  ]
  assert.deepEqual(await outcome(...nodes, ...many(8, spread)), { a1: 2, a2: 1, a3: 1, b1: 4 })
  const limited = { placement: { ...spread.placement, replicasMax: 2 } }
  assert.deepEqual(await outcome(...nodes, ...many(6, limited)), { a1: 2, a2: 1, a3: 1, b1: 2 })
})

test('a preassigned task only passes the filters of its node', async () => {
  const plan = planPlacements(
    await viewOf(
      node('a'),
      node('b', { spec: { availability: 'pause' } }),
      task('p1', {}, { nodeId: 'a' }),
      task('p2', {}, { nodeId: 'b' }),
    ),
    NOW_MS,
  )
  assert.deepEqual(
    plan.placements.map(({ kind }) => kind),
    ['assign', 'explain'],
  )
})

test('a pending task with desired state shutdown is shut down', async () => {
  const plan = planPlacements(await viewOf(node('a'), task('p1', {}, { desiredState: 'shutdown' })), NOW_MS)
  assert.deepEqual(plan.placements, [{ kind: 'shut-down', taskId: 'p1' }])
})

test('a task with a secret variable goes to no older node', async () => {
  const secrets = [{ secretId: 'x', secretName: 'pw', file: { name: 'env:PASSWORD', uid: 'variable' } }]
  const view = await viewOf(node('old', { description: { capability: 9 } }), task('t', { container: { secrets } }))
  assert.match(
    JSON.stringify(planPlacements(view, NOW_MS)),
    /secret variables need Shoal 0.5.0 or later, which is not on 1 node/,
  )
})
