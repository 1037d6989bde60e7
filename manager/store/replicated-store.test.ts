import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encode, make } from '../../src/api/codec/codec.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { Proposal, StoreAction } from '../../src/api/generated/raft.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { MemoryStore } from '../../src/platform/storage/memory-store.ts'
import { MemoryProposer } from './memory-proposer.ts'
import type { StoreCommit, StoreView } from './object-store.ts'
import { ReplicatedStore } from './replicated-store.ts'
import { StoreState } from './store-state.ts'
import { createTestStore } from './test-store.ts'

const SIGNAL = new AbortController().signal
function proposal(requestId: string, actions: readonly StoreAction[]): Proposal {
  return make('Proposal', { requestId, proposedAtMs: 1, actions })
}
function service(id: string, name = id): Service {
  return make('Service', { id, spec: { annotations: { name } } })
}

test('an update appears in later views, and earlier views do not change', async () => {
  const { store } = await createTestStore()
  const before = store.view()
  await store.update(tx => tx.create('service', service('s1', 'web')))
  assert.equal(before.list('service').length, 0)
  assert.equal(store.view().findByName('service', 'WEB')?.id, 's1')
  assert.equal(store.view().get('service', 's1')?.meta?.version, store.view().version)
})

test('all objects of one entry get its index as version, and the times of its proposal', async () => {
  let nowMs = 1000
  const { store } = await createTestStore({ nowMs: () => nowMs })
  await store.update(tx => {
    tx.create('service', service('s1'))
    tx.create('service', service('s2'))
  })
  nowMs = 2000
  await store.update(tx => tx.update('service', tx.get('service', 's1') as Service))
  const { version } = store.view()
  assert.deepEqual(store.view().get('service', 's1')?.meta, { version, createdAtMs: 1000, updatedAtMs: 2000 })
  assert.deepEqual(store.view().get('service', 's2')?.meta, {
    version: version - 1,
    createdAtMs: 1000,
    updatedAtMs: 1000,
  })
})

test('an update from an old version is out of sequence', async () => {
  const { store } = await createTestStore({ objects: [{ service: service('s1') }] })
  const read = store.view().get('service', 's1') as Service
  await store.update(tx => tx.update('service', read))
  await assert.rejects(
    store.update(tx => tx.update('service', read)),
    (error: ShoalError) => error.kind === 'unknown' && error.message === 'update out of sequence',
  )
})

test('a caller that read before an update still under way is out of sequence too', async () => {
  const { store } = await createTestStore({ objects: [{ service: service('s1') }] })
  const read = store.view().get('service', 's1') as Service
  const results = await Promise.allSettled([1, 2, 3].map(() => store.update(tx => tx.update('service', read))))
  assert.deepEqual(
    results.map(result => result.status),
    ['fulfilled', 'rejected', 'rejected'],
  )
})

test('names are unique per kind, compared in lower case', async () => {
  const { store } = await createTestStore({ objects: [{ service: service('s1', 'Web') }] })
  await assert.rejects(
    store.update(tx => tx.create('service', service('s2', 'web'))),
    {
      kind: 'already-exists',
      code: 'name-conflict',
      message: 'name conflicts with an existing object: service web already exists',
    },
  )
  await store.update(tx => tx.create('network', make('Network', { id: 'n1', spec: { annotations: { name: 'web' } } })))
})

test('names can move between objects within one update', async () => {
  const { store } = await createTestStore({
    objects: [{ service: service('s1', 'a') }, { service: service('s2', 'b') }],
  })
  const renamed = (s: Service, name: string): Service => ({
    ...s,
    spec: { ...s.spec, annotations: { name, labels: {} } } as Service['spec'],
  })
  await store.update(tx => {
    tx.update('service', renamed(tx.get('service', 's1') as Service, 'c'))
    tx.update('service', renamed(tx.get('service', 's2') as Service, 'a'))
    tx.update('service', renamed(tx.get('service', 's1') as Service, 'b'))
  })
  assert.equal(store.view().findByName('service', 'a')?.id, 's2')
  assert.equal(store.view().findByName('service', 'b')?.id, 's1')
  assert.equal(store.view().findByName('service', 'c'), undefined)
})

test('an update whose function throws drops only its own writes', async () => {
  const { store } = await createTestStore()
  const results = await Promise.allSettled([
    store.update(tx => tx.create('service', service('s0'))),
    store.update(tx => {
      tx.create('service', service('s1'))
      throw new Error('changed my mind')
    }),
    store.update(tx => {
      tx.create('service', service('s2'))
      return tx.get('service', 's1')
    }),
  ])
  assert.deepEqual(
    results.map(result => result.status),
    ['fulfilled', 'rejected', 'fulfilled'],
  )
  assert.deepEqual(
    store
      .view()
      .list('service')
      .map(s => s.id),
    ['s0', 's2'],
  )
  assert.equal((results[2] as PromiseFulfilledResult<unknown>).value, undefined)
})

test('updates of one turn of the event loop share a log entry', async () => {
  const { store } = await createTestStore()
  const before = store.view().version
  await Promise.all(Array.from({ length: 51 }, (_, i) => store.update(tx => tx.create('service', service(`s${i}`)))))
  assert.equal(store.view().list('service').length, 51)
  assert.equal(store.view().version, before + 1)
})

test('an update without writes makes no log entry', async () => {
  const { store } = await createTestStore()
  const before = store.view().version
  assert.equal(await store.update(tx => tx.list('node').length), 0)
  assert.equal(store.view().version, before)
})

test('the index of tasks by service and node follows when they are assigned', async () => {
  const { store } = await createTestStore({
    objects: [{ task: { id: 't1', serviceId: 's1' } }, { task: { id: 't2', serviceId: 's1', nodeId: 'n1' } }],
  })
  assert.deepEqual(
    store
      .view()
      .tasksOfService('s1')
      .map(task => task.id),
    ['t1', 't2'],
  )
  await store.update(tx => {
    const task = tx.get('task', 't1')
    if (task !== undefined) tx.update('task', { ...task, nodeId: 'n1' })
  })
  assert.deepEqual(
    store
      .view()
      .tasksOfNode('n1')
      .map(task => task.id),
    ['t1', 't2'],
  )
  await store.update(tx => tx.remove('task', 't2'))
  assert.deepEqual(
    store
      .view()
      .tasksOfNode('n1')
      .map(task => task.id),
    ['t1'],
  )
  assert.deepEqual(store.view().tasksOfService('none'), [])
})

test('live tasks of a network, tasks without a service, and services are listed, also after a restart', async () => {
  const networks = [{ networkId: 'net' }]
  const { store } = await createTestStore({
    objects: [
      { task: { id: 't1', serviceId: 'a', networks } },
      { task: { id: 't2', serviceId: 'b', annotations: { name: 'b.1' } } },
      { task: { id: 't3', networks } },
      { task: { id: 't4', serviceId: 'b', networks, status: { state: 'failed' } } },
      { task: { id: 't5', serviceId: 'b', networks: [{ networkId: 'other' }] } },
    ],
  })
  const listed = (view: StoreView): readonly string[] => [
    ...[view.tasksOnNetwork('net'), view.tasksWithoutService()].map(tasks => tasks.map(({ id }) => id).join(' ')),
    view.servicesWithTasks().join(' '),
  ]
  const objects = store
    .view()
    .list('task')
    .map(object => ({ kind: 'task', object }) as const)
  for (const view of [store.view(), StoreState.of(1, objects)]) {
    assert.deepEqual(listed(view), ['t1 t3', 't3', 'a b'])
    assert.equal(view.findByName('task', 'B.1')?.id, 't2')
  }
  await store.update(tx => {
    tx.remove('task', 't1')
    tx.update('task', make('Task', { ...tx.get('task', 't2'), networks }))
    tx.update('task', make('Task', { ...tx.get('task', 't3'), networks: [] }))
  })
  assert.deepEqual(listed(store.view()), ['t2', 't3', 'b'])
})

test('the services of a network are listed once each, also after a restart', async () => {
  const { store } = await createTestStore()
  const networks = [{ target: 'net' }]
  const endpoint = { virtualIps: [{ networkId: 'net' }] }
  for (const [service, expected] of [
    [{ id: 'b', spec: { task: { networks } }, endpoint }, 'b'],
    [{ id: 'a', spec: { networks } }, 'a b'],
    [{ id: 'b', endpoint }, 'a b'],
    [{ id: 'b' }, 'a'],
  ] as const) {
    await store.update(tx => {
      const meta = tx.get('service', service.id)?.meta
      tx[meta === undefined ? 'create' : 'update']('service', make('Service', { ...service, meta }))
    })
    const objects = Array.from(store.view().list('service'), object => ({ kind: 'service', object }) as const)
    for (const view of [store.view(), StoreState.of(1, objects)])
      assert.equal(Array.from(view.servicesOnNetwork('net'), ({ id }) => id).join(' '), expected)
  }
})

test('the networks of nodes and the tasks of cluster volumes are listed, also after a restart', async () => {
  const { store } = await createTestStore()
  const clusterVolumes = { mounts: [{ volumeId: 'v' }, { volumeId: 'v' }] }
  for (const [id, state, networkIds, expected] of [
    ['t1', 'pending', ['b', 'a'], 'v t1'],
    ['t1', 'assigned', ['b', 'a'], 'a1 b1 v t1'],
    ['t2', 'assigned', ['b'], 'a1 b2 v t1 t2'],
    ['t2', 'running', ['b'], 'a1 b2 v t1 t2'],
    ['t2', 'running', ['a'], 'a2 b1 v t1 t2'],
    ['t1', 'failed', ['b', 'a'], 'a1 v t1 t2'],
    ['t1', undefined, [], 'a1 v t2'],
    ['t2', undefined, [], ''],
  ] as const) {
    await store.update(tx => {
      if (tx.get('task', id) !== undefined) tx.remove('task', id)
      const networks = networkIds.map(networkId => ({ networkId }))
      if (state) tx.create('task', make('Task', { id, nodeId: 'n', status: { state }, networks, clusterVolumes }))
    })
    const objects = Array.from(store.view().list('task'), object => ({ kind: 'task', object }) as const)
    for (const view of [store.view(), StoreState.of(1, objects)]) {
      const uses = view.networksOfNode('n').map(({ networkId, tasks }) => networkId + tasks)
      const users = view.tasksOfClusterVolume('v').map(task => task.id)
      assert.equal([...uses, ...view.clusterVolumesWithTasks(), ...users].join(' '), expected)
    }
  }
})

test('waiting tasks are listed service by service, also after a restart', async () => {
  const { store } = await createTestStore()
  const waiting = (view: StoreView): string => [...view.waitingTasks('new')].map(({ id }) => id).join(' ')
  await store.update(tx => {
    for (const [id, serviceId] of [
      ['t1', 'b'],
      ['t2', 'a'],
      ['t3', 'b'],
      ['t4', 'a'],
    ] as const)
      tx.create('task', make('Task', { id, serviceId, status: { state: 'new' } }))
  })
  assert.equal(waiting(store.view()), 't2 t4 t1 t3')
  const tasks = store.view().list('task')
  assert.equal(
    waiting(
      StoreState.of(
        1,
        tasks.map(object => ({ kind: 'task', object })),
      ),
    ),
    't2 t4 t1 t3',
  )
})

test('a watcher gets each commit with old and new objects, from the call on', async () => {
  const { store } = await createTestStore({ objects: [{ service: service('s1') }] })
  const abort = new AbortController()
  const commits = store.watch(abort.signal)
  await store.update(tx => tx.update('service', tx.get('service', 's1') as Service))
  await store.update(tx => tx.remove('service', 's1'))
  const seen: StoreCommit[] = []
  for await (const commit of commits) {
    seen.push(commit)
    if (seen.length === 2) break
  }
  assert.deepEqual(
    seen.map(({ changes }) => changes !== 'all' && changes.map(change => change.action)),
    [['update'], ['remove']],
  )
  assert.equal(seen[1]?.view.version, store.view().version)
})

test('a watcher that falls behind gets lagged', async () => {
  const { store } = await createTestStore()
  const commits = store.watch(new AbortController().signal)
  for (let i = 0; i < 1100; i++) await store.update(tx => tx.create('service', service(`s${i}`)))
  let count = 0
  await assert.rejects(
    async () => {
      for await (const commit of commits) count += commit.changes.length
    },
    { code: 'lagged' },
  )
  assert.equal(count, 1024)
})

test('a watcher ends with the reason of its signal', async () => {
  const { store } = await createTestStore()
  const abort = new AbortController()
  const commits = store.watch(abort.signal)
  abort.abort(new Error('enough'))
  await assert.rejects(async () => {
    for await (const commit of commits) assert.fail(`unexpected ${commit.view.version}`)
  }, /enough/)
})

test('a failed proposal changes nothing, and its callers get the error', async () => {
  const { store, proposer } = await createTestStore()
  proposer.failure = new ShoalError('unavailable', 'proposal-lost', 'lost')
  await assert.rejects(
    store.update(tx => tx.create('service', service('s1'))),
    { code: 'proposal-lost' },
  )
  proposer.failure = undefined
  await store.update(tx => tx.create('service', service('s1')))
  assert.equal(store.view().list('service').length, 1)
})

test("an update computed before another leader's entry is run again on the newer state", async () => {
  const store = ReplicatedStore.inMemory()
  let interferences = 1
  store.attach({
    newRequestId: () => `own-${store.appliedIndex}`,
    propose: async draft => {
      if (interferences-- > 0)
        store.applyCommitted(1, proposal('other', [{ kind: 'create', object: { service: service('s1', 'web') } }]))
      const index = store.appliedIndex + 1
      store.applyCommitted(index, make('Proposal', { ...draft, proposedAtMs: 1 }))
      return index
    },
  })
  let runs = 0
  await assert.rejects(
    store.update(tx => {
      runs += 1
      tx.create('service', service('s2', 'WEB'))
    }),
    error => hasCode(error, 'name-conflict'),
  )
  assert.equal(runs, 2)
  assert.deepEqual(
    store
      .view()
      .list('service')
      .map(s => s.id),
    ['s1'],
  )
})

test('an entry repeated under another index is applied once', async () => {
  const store = ReplicatedStore.inMemory()
  const actions = [{ kind: 'create', object: { service: service('s1') } }] as const
  store.applyCommitted(1, proposal('r1', actions))
  store.applyCommitted(
    2,
    proposal('r2', [
      {
        kind: 'remove',
        object: { service: { ...service('s1'), meta: { version: 1, createdAtMs: 0, updatedAtMs: 0 } } },
      },
    ]),
  )
  store.applyCommitted(3, proposal('r1', actions))
  assert.equal(store.view().list('service').length, 0)
  assert.equal(store.view().version, 3)
})

test('a snapshot restores the same state elsewhere, and does not move with the store', async () => {
  const { store } = await createTestStore({
    objects: [{ service: service('s1') }, { task: { id: 't1', serviceId: 's1' } }, { cluster: { id: 'c' } }],
  })
  const taken = store.view()
  const records = store.snapshot({ members: [{ raftId: 1, nodeId: 'n1', addr: 'a:1', learner: false }], removed: [9] })
  await store.update(tx => tx.remove('service', 's1'))
  const other = ReplicatedStore.inMemory()
  const commits = other.watch(new AbortController().signal)
  const staged = await other.stage(records)
  assert.deepEqual(staged.header.removed, [9])
  await other.install(staged, new Uint8Array())
  assert.equal(other.view().version, taken.version)
  assert.deepEqual(other.view().list('task'), taken.list('task'))
  assert.equal(other.view().get('service', 's1')?.id, 's1')
  for await (const commit of commits) {
    assert.equal(commit.changes, 'all')
    break
  }
  await assert.rejects(
    Promise.resolve(
      other
        .watchAfter(taken.version - 1, SIGNAL)
        [Symbol.asyncIterator]()
        .next(),
    ),
    { code: 'lagged' },
  )
})

test('versions and times of changes are the same on all managers', async () => {
  const [here, there] = [ReplicatedStore.inMemory(), ReplicatedStore.inMemory()]
  for (const store of [here, there])
    for (const [index, id] of [
      [4, 'a'],
      [7, 'b'],
    ] as const)
      store.applyCommitted(index, proposal(id, [{ kind: 'create', object: { service: service(id) } }]))
  const seen = async (store: ReplicatedStore, version: number) => {
    for await (const changes of store.watchAfter(version, SIGNAL)) return changes
    return undefined
  }
  const first = await seen(here, 0)
  assert.deepEqual([first?.version, first?.atMs], [4, 1])
  assert.equal((await seen(there, first?.version ?? 0))?.version, 7)
})

test('updates go on while others are being committed, each on what those before it will have changed', async () => {
  const { store, proposer } = await createTestStore()
  const release = hold(proposer)
  const first = store.update(tx => tx.create('service', service('s1')))
  await turns()
  const second = store.update(tx => tx.update('service', { ...(tx.get('service', 's1') as Service), specVersion: 7 }))
  await turns()
  const conflict = assert.rejects(
    store.update(tx => tx.create('service', service('s2', 'S1'))),
    { code: 'name-conflict' },
  )
  assert.equal(store.view().get('service', 's1'), undefined)
  release()
  await Promise.all([first, second, conflict])
  assert.equal(store.view().get('service', 's1')?.specVersion, 7)
  assert.equal(store.view().get('service', 's1')?.meta?.version, store.view().version)
})

test('an update from a version committed a moment ago succeeds while others are under way', async () => {
  const { store, proposer } = await createTestStore()
  const release = hold(proposer)
  const first = store.update(tx => tx.create('service', service('s1')))
  await turns()
  release()
  const again = hold(proposer)
  const other = store.update(tx => tx.create('service', service('s2')))
  await first
  const version = store.view().get('service', 's1')?.meta
  const update = store.update(tx =>
    tx.update('service', { ...service('s1'), ...(version === undefined ? {} : { meta: version }) }),
  )
  await turns()
  again()
  await Promise.all([other, update])
})

test('an entry that presumes one which was lost refuses to apply, and its updates run again', async () => {
  const { store, proposer } = await createTestStore()
  const release = hold(proposer)
  const first = store.update(tx => tx.create('service', service('s1')))
  await turns()
  let sawFirst = 0
  const second = store.update(tx => {
    sawFirst += tx.get('service', 's1') === undefined ? 0 : 1
    tx.create('service', service('s2'))
  })
  await turns()
  proposer.failOnce(new ShoalError('unavailable', 'proposal-lost', 'lost'))
  release()
  await assert.rejects(first, { code: 'proposal-lost' })
  await second
  assert.equal(sawFirst, 1)
  assert.deepEqual(
    store
      .view()
      .list('service')
      .map(({ id }) => id),
    ['s2'],
  )
})

test('a repeated request changes nothing and gets the same answer, also from another manager', async () => {
  const { store } = await createTestStore()
  const ask = (target: ReplicatedStore, id: string): Promise<string> =>
    target.update(tx => {
      const before = tx.claim('request', id)
      if (before === undefined) tx.create('service', service(id))
      return before ?? id
    })
  assert.deepEqual(await Promise.all([ask(store, 's1'), ask(store, 's2')]), ['s1', 's1'])
  assert.equal(await ask(store, 's3'), 's1')
  const other = ReplicatedStore.inMemory()
  await other.install(await other.stage(store.snapshot({ members: [], removed: [] })), new Uint8Array())
  other.attach(new MemoryProposer(other, () => 1))
  assert.equal(await ask(other, 's4'), 's1')
  assert.deepEqual(
    other
      .view()
      .list('service')
      .map(({ id }) => id),
    ['s1'],
  )
})

test('a proposal split into parts is applied with the last one, or not at all if that never comes', () => {
  const store = ReplicatedStore.inMemory()
  const bytes = encode(
    'Proposal',
    proposal(
      'large',
      Array.from({ length: 500 }, (_, i) => ({ kind: 'create' as const, object: { service: service(`s${i}`) } })),
    ),
  )
  const part = (number: number): Proposal =>
    make('Proposal', {
      requestId: 'large',
      part: number,
      parts: 3,
      piece: bytes.subarray((number - 1) * 4000, number === 3 ? undefined : number * 4000),
    })
  store.applyCommitted(1, part(1))
  store.applyCommitted(2, part(2))
  assert.equal(store.appliedIndex, 0)
  store.applyCommitted(3, undefined)
  store.applyCommitted(4, part(3))
  assert.equal(store.view().list('service').length, 0)
  for (const number of [1, 2, 3]) store.applyCommitted(4 + number, part(number))
  assert.equal(store.view().list('service').length, 500)
  assert.equal(store.appliedIndex, 7)
})

/** Lets all pending work run. */
async function turns(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve()
}

function hold(proposer: MemoryProposer): () => void {
  let release = (): void => {}
  proposer.held = new Promise(resolve => {
    release = resolve
  })
  return () => {
    proposer.held = undefined
    release()
  }
}

test('watchers get a change after its author, and none that their first view had', async () => {
  const turns: (() => void)[] = []
  await using store = await ReplicatedStore.open(new MemoryStore(), {
    later: work => {
      turns.push(work)
    },
  })
  store.attach(new MemoryProposer(store, () => 1))
  const follow = (): number[] => {
    const versions: number[] = []
    void (async () => {
      for await (const { view } of store.watch(SIGNAL)) versions.push(view.version)
    })().catch(() => {})
    return versions
  }
  const early = follow()
  await store.update(tx => tx.create('service', service('s1')))
  const between = follow()
  await store.update(tx => tx.create('service', service('s2')))
  assert.deepEqual([early, between], [[], []])
  for (const turn of turns) turn()
  await new Promise(resolve => {
    setImmediate(resolve)
  })
  assert.deepEqual([early, between], [[1, 2], [2]])
})
