import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Assignment } from '../../src/api/generated/dispatcher.ts'
import type { StoreObject, TaskState } from '../../src/api/generated/objects.ts'
import type { SecretAnswer, SecretQuestion } from '../../src/base/secret-plugin.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { followStore } from '../store/follow-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { assignmentSet, diffAssignments } from './assignment-set.ts'
import { PluginSecrets } from './plugin-secrets.ts'

const SECRET = {
  secret: { id: 'x1', spec: { annotations: { name: 'pw', labels: { tier: 'db' } }, driver: { name: 'vault' } } },
} as const

test('a reusable secret value is sent to a node once, though the plugin is asked for each task', async () => {
  await using world = await setUp([task('t1', 'n1'), task('t2', 'n1'), task('t3', 'n2')], () => answer('same'))
  assert.deepEqual(await world.changes('n1'), ['update t1', 'update t2'])
  await world.clock.advance(0)
  assert.deepEqual(await world.changes('n1'), ['update x1=same'])
  assert.deepEqual(await world.changes('n1'), [])
  assert.deepEqual(
    world.asked.map(({ TaskID, NodeID }) => `${TaskID} ${NodeID}`),
    ['t1 n1', 't2 n1'],
  )
  assert.deepEqual(world.asked[0], {
    SecretName: 'pw',
    SecretLabels: { tier: 'db' },
    ServiceHostname: 'inner',
    ServiceID: 's1',
    ServiceName: 'web',
    ServiceLabels: { app: 'shop' },
    TaskID: 't1',
    TaskName: 'web.1.t1',
    TaskImage: 'nginx',
    NodeID: 'n1',
    ServiceEndpointSpec: {
      Mode: 1,
      Ports: [{ Name: '', Protocol: 1, TargetPort: 53, PublishedPort: 5353, PublishMode: 1 }],
    },
  })
  assert.equal(world.store.view().get('secret', 'x1')?.spec?.data.length, 0)
})

test('a secret value for one task has its own id, and is removed once the container exists', async () => {
  await using world = await setUp([task('t1', 'n1'), task('t2', 'n1')], question => answer(question.TaskID, true))
  await world.changes('n1')
  await world.clock.advance(0)
  assert.deepEqual(await world.changes('n1'), ['update x1.t1=t1', 'update x1.t2=t2'])
  world.woken.length = 0
  await world.setState('t1', 'ready')
  assert.deepEqual(world.woken, ['n1'])
  assert.deepEqual(await world.changes('n1'), ['remove x1.t1='])
  assert.equal(world.asked.length, 2)
})

test('a task shows why its secret plugin fails, and gets the secret once the plugin answers', async () => {
  let reply = (): Promise<SecretAnswer> => Promise.reject(new Error('sealed'))
  await using world = await setUp([task('t1', 'n1')], () => reply())
  const error = () => world.store.view().get('task', 't1')?.status?.err
  await world.changes('n1')
  await world.clock.advance(0)
  assert.equal(error(), 'secret pw: sealed')
  reply = () => answer('')
  await world.clock.advance(500)
  assert.match(error() ?? '', /^secret pw: secret data must be larger than 0/)
  reply = () => answer('open')
  await world.clock.advance(999)
  assert.equal(world.asked.length, 2)
  await world.clock.advance(1)
  assert.deepEqual(await world.changes('n1'), ['update x1=open'])
})

test('a secret plugin that hangs delays neither other plugins nor the end of the leadership', async () => {
  const many = Array.from({ length: 20 }, (_, i) => task(`t${i}`, 'n1'))
  const other = { secret: { id: 'x2', spec: { annotations: { name: 'key' }, driver: { name: 'quick' } } } }
  await using world = await setUp([...many, other, task('u1', 'n2', 'x2')], ({ SecretName }) =>
    SecretName === 'key' ? answer('here') : new Promise(() => {}),
  )
  await world.changes('n1')
  await world.changes('n2')
  await world.clock.advance(0)
  assert.deepEqual(await world.changes('n2'), ['update x2=here'])
  assert.equal(world.asked.length, 9)
})

function task(id: string, nodeId: string, secretId = 'x1'): Draft<StoreObject> {
  return {
    task: {
      id,
      nodeId,
      serviceId: 's1',
      annotations: { name: `web.1.${id}` },
      serviceAnnotations: { name: 'web', labels: { app: 'shop' } },
      spec: { container: { image: 'nginx', hostname: 'inner', secrets: [{ secretId, secretName: 'pw' }] } },
      endpoint: {
        spec: {
          mode: 'dnsrr',
          ports: [{ protocol: 'udp', targetPort: 53, publishedPort: 5353, publishMode: 'host' }],
        },
      },
      status: { state: 'assigned' },
      desiredState: 'running',
    },
  }
}

async function answer(text: string, isForOneTask = false): Promise<SecretAnswer> {
  return { data: new TextEncoder().encode(text), isForOneTask }
}

async function setUp(objects: readonly Draft<StoreObject>[], reply: (asked: SecretQuestion) => Promise<SecretAnswer>) {
  const [clock, logger] = [new FakeClock(), new MemoryLogger()]
  const { store } = await createTestStore({
    objects: [{ node: { id: 'n1' } }, { node: { id: 'n2' } }, SECRET, ...objects],
  })
  const asked: SecretQuestion[] = []
  const woken: string[] = []
  const sent = new Map<string, Map<string, Assignment>>()
  const secrets = new PluginSecrets({
    store,
    clock,
    logger,
    askSecretPlugin: (_plugin, question) => {
      asked.push(question)
      return reply(question)
    },
    wake: nodeId => woken.push(nodeId),
  })
  const stop = new AbortController()
  const watch = followStore(
    { store, clock, logger },
    ({ changes }) => {
      if (changes === 'all') return
      for (const change of changes)
        if (change.kind === 'task') secrets.observe(change.object, change.action === 'remove')
    },
    stop.signal,
  ).catch(() => undefined)
  return {
    clock,
    store,
    asked,
    woken,
    /** The changes in the node's assignments since the last call. */
    changes: async (nodeId: string): Promise<readonly string[]> => {
      const before = sent.get(nodeId) ?? new Map<string, Assignment>()
      const set = assignmentSet(
        store.view(),
        nodeId,
        before,
        () => undefined,
        (secret, of) => secrets.valueFor(secret, of),
      )
      sent.set(nodeId, set)
      return diffAssignments(before, set).map(({ action, assignment }) => {
        const { secret, task } = assignment ?? {}
        if (secret === undefined) return `${action} ${task?.id}`
        return `${action} ${secret.id}=${new TextDecoder().decode(secret.spec?.data)}`
      })
    },
    setState: async (id: string, state: TaskState): Promise<void> => {
      await store.update(tx => {
        const old = tx.get('task', id)
        assert(old?.status !== undefined)
        tx.update('task', { ...old, status: { ...old.status, state } })
      })
      await clock.advance(0)
    },
    [Symbol.asyncDispose]: async (): Promise<void> => {
      stop.abort(new Error('the test is over'))
      await watch
      await secrets[Symbol.asyncDispose]()
    },
  }
}
