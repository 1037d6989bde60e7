import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { hostSettingsFromJson } from '../../src/api/swarm/host/host-settings.ts'
import type { Service, StoreObject } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import type { ChangeStackRequest, ChangeStackResponse, StackContent } from '../../src/api/generated/stacks.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { passRollouts } from '../../test/support/pass-rollouts.ts'
import { VersionReaper } from '../orchestrator/version-reaper.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { REVISIONS_MAX } from './revisions.ts'
import { StackService } from './stack-service.ts'

const MANAGER: Draft<StoreObject> = {
  node: {
    id: 'n1',
    role: 'manager',
    spec: { role: 'manager', availability: 'active' },
    status: { state: 'ready' },
    description: { hostname: 'alpha', capability: CAPABILITY, resources: { nanoCpus: 2e9, memoryBytes: 1e9 } },
  },
}
const INGRESS: Draft<StoreObject> = { network: { id: 'in', spec: { annotations: { name: 'ingress' }, ingress: true } } }
const CLUSTER: Draft<StoreObject> = { cluster: { id: 'c', rootCa: { joinTokens: { manager: 'token' } } } }

interface World {
  readonly store: ObjectStore
  readonly service: StackService
  readonly deploy: (content?: Draft<StackContent>, more?: Draft<ChangeStackRequest>) => Promise<ChangeStackResponse>
  readonly plan: (content?: Draft<StackContent>, more?: Draft<ChangeStackRequest>) => ChangeStackResponse
  readonly names: () => readonly string[]
}

async function createWorld(...objects: readonly Draft<StoreObject>[]): Promise<World> {
  const { store } = await createTestStore({ objects: [CLUSTER, MANAGER, INGRESS, ...objects] })
  const service = new StackService({ store, clock: new FakeClock(), random: new SeededRandom(1) })
  const request = (content: Draft<StackContent> | undefined, more: Draft<ChangeStackRequest>): ChangeStackRequest =>
    make('ChangeStackRequest', { name: 'shop', content, ...more })
  return {
    store,
    service,
    deploy: async (content, more = {}) => {
      if (content !== undefined && store.view().list('task').length === 0) await passRollouts(store)
      return service.deploy(request(content, more), new AbortController().signal)
    },
    plan: (content, more = {}) => service.plan(request(content, more)),
    names: () =>
      store
        .view()
        .list('service')
        .map(({ spec }) => spec?.annotations?.name ?? '')
        .sort(),
  }
}

function web(port: number, more: Draft<ServiceSpec> = {}, name = 'shop_web'): Draft<ServiceSpec> {
  return {
    annotations: { name },
    replicated: { replicas: 1 },
    task: { container: { image: 'web:1' } },
    endpoint: { ports: [{ targetPort: 80, publishedPort: port }] },
    ...more,
  }
}
const KEY_USER: Draft<ServiceSpec> = {
  task: { container: { image: 'web:1', secrets: [{ secretName: 'shop_key', file: { name: 'key' } }] } },
}
const withKey = (data: string): Draft<StackContent> => ({
  secrets: [{ annotations: { name: 'shop_key' }, data: Buffer.from(data) }],
  services: [web(80, KEY_USER)],
})

test('a stack is created in one step, or not at all if one part of it is refused', async () => {
  const { deploy, names, store } = await createWorld()
  const before = store.view().version
  await assert.rejects(
    deploy({
      networks: [{ annotations: { name: 'shop_default' } }],
      services: [web(80), web(81, {}, 'shop_b'), web(81, {}, 'shop_c')],
    }),
    { code: 'port-in-use', message: /^service shop_c: port '81' is already in use by service 'shop_b'/ },
  )
  assert.deepEqual([names(), store.view().version], [[], before])
  const { revision, changes } = await deploy({
    networks: [{ annotations: { name: 'shop_default' } }],
    services: [web(80, { task: { container: { image: 'web:1' }, networks: [{ target: 'shop_default' }] } })],
  })
  assert.deepEqual([names(), revision, store.view().version], [['shop_web'], 1, before + 1])
  assert.deepEqual(
    changes.map(({ kind, action, name }) => [kind, action, name]),
    [
      ['network', 'create', 'shop_default'],
      ['service', 'create', 'shop_web'],
    ],
  )
})

test('a deployment without changes writes nothing, and makes no revision', async () => {
  const { deploy, plan, store } = await createWorld()
  for (let times = 0; times < 2; times++) await deploy(withKey('a'))
  const version = store.view().list('service')[0]?.meta?.version
  assert.equal(
    plan(withKey('a')).changes.every(({ action }) => action === 'none'),
    true,
  )
  const again = await deploy({ ...withKey('a'), services: [web(80, { ...KEY_USER, update: undefined })] })
  assert.deepEqual([again.revision, store.view().list('service')[0]?.meta?.version], [1, version])
})

test('deploying the same stack again keeps a paused update paused', async () => {
  const { deploy, store } = await createWorld()
  for (const port of [80, 81]) await deploy({ services: [web(port)] })
  const paused = store.view().list('service')[0]
  assert.ok(paused !== undefined)
  await store.update(tx => tx.update('service', { ...paused, updateStatus: make('UpdateStatus', { state: 'paused' }) }))
  const { changes } = await deploy({ services: [web(81)] })
  const service = store.view().list('service')[0]
  assert.deepEqual([changes[0]?.action, service?.updateStatus?.state], ['none', 'paused'])
  assert.equal(service?.previousSpec?.endpoint?.ports[0]?.publishedPort, 80)
})

test('a rollback of a stack skips a revision whose update had failed, and keeps scaling done since', async () => {
  const { deploy, store } = await createWorld()
  const present = (): Service => store.view().list('service')[0] ?? assert.fail()
  const change = async (more: Partial<Service>): Promise<void> =>
    store.update(tx => void tx.update('service', { ...present(), ...more }))
  for (const port of [80, 81]) await deploy({ services: [web(port)] })
  await change({ updateStatus: make('UpdateStatus', { state: 'paused' }) })
  await deploy({ services: [web(82)] })
  assert.deepEqual(
    store
      .view()
      .get('stack', 'shop')
      ?.revisions.map(({ unapproved }) => unapproved),
    [undefined, true, undefined],
  )
  await change({ spec: make('ServiceSpec', { ...present().spec, replicated: { replicas: 4 } }) })
  await deploy(undefined, { revision: 1, afterFailure: true })
  assert.deepEqual([present().spec?.endpoint?.ports[0]?.publishedPort, present().spec?.replicated?.replicas], [80, 4])
  await deploy({ services: [web(83)] })
  await deploy(undefined, { revision: 4, afterFailure: true })
  await deploy(undefined, {})
  assert.deepEqual([present().spec?.endpoint?.ports[0]?.publishedPort, present().spec?.replicated?.replicas], [80, 1])
})

for (const status of [{ state: 'rejected' }, { state: 'pending', err: 'no suitable node' }] as const)
  test(`a rollback of a stack skips a first version whose task is ${status.state}`, async () => {
    const { deploy, store } = await createWorld()
    await deploy({ services: [web(80)] })
    const { id: serviceId, spec, specVersion, endpoint } = store.view().list('service')[0] ?? assert.fail()
    const task = { serviceId, slot: 1, spec: spec?.task, specVersion, endpoint: endpoint ?? { spec: spec?.endpoint } }
    await store.update(
      tx => void tx.create('task', make('Task', { ...task, id: 't1', desiredState: 'running', status })),
    )
    await deploy({ services: [web(81)] })
    await assert.rejects(deploy(undefined), { message: /no earlier revision that ran well/ })
    await deploy(undefined, { revision: 1 })
  })

for (const [what, next] of [
  ['replaced', { port: 82, replicas: 1 }],
  ['scaled to zero', { port: 81, replicas: 0 }],
] as const)
  test(`a version that follows zero replicas and is ${what} while it fails is no rollback target`, async () => {
    const { deploy, store } = await createWorld()
    await deploy({ services: [web(80, { replicated: { replicas: 0 } })] })
    await deploy({ services: [web(81)] })
    const { id: serviceId, spec, specVersion } = store.view().list('service')[0] ?? assert.fail()
    const task = { id: 't', serviceId, specVersion, slot: 1, spec: spec?.task, status: { state: 'failed' } } as const
    await store.update(tx => void tx.create('task', make('Task', { ...task, desiredState: 'running' })))
    await deploy({ services: [web(next.port, { replicated: { replicas: next.replicas } })] })
    assert.equal(store.view().get('stack', 'shop')?.revisions[1]?.unapproved, true)
  })

test('a rollback removes the host settings that its target did not have', async () => {
  const { deploy, store } = await createWorld()
  const host = hostSettingsFromJson({ Aliases: ['www'] })
  const hostOf = (): unknown => store.view().list('service')[0]?.spec?.task?.container?.host
  await deploy({ services: [web(80)] })
  await deploy({ services: [web(80, { task: { container: { image: 'web:1', host } } })] })
  assert.notEqual(hostOf(), undefined)
  await deploy()
  assert.equal(hostOf(), undefined)
})

test('a rollback passes a stop and a start, and undoes the deployment before them', async () => {
  const { deploy, store } = await createWorld()
  const second = { task: { container: { image: 'web:2' } } }
  const labels = { 'compose.stopped': 'true', 'compose.held-replicas': '1' }
  const stopped = { ...second, annotations: { name: 'shop_web', labels }, replicated: { replicas: 0 } }
  for (const spec of [{}, second, stopped, second]) await deploy({ services: [web(80, spec)] })
  await deploy()
  const { task, replicated } = store.view().list('service')[0]?.spec ?? {}
  assert.deepEqual([task?.container?.image, replicated?.replicas], ['web:1', 1])
})

test('a rollback to zero replicas warns, and does not mark its own target as failed', async () => {
  const { deploy, store } = await createWorld()
  await deploy({ services: [web(80, { replicated: { replicas: 0 } })] })
  await deploy({ services: [web(80)] })
  const { id: serviceId, spec, specVersion } = store.view().list('service')[0] ?? assert.fail()
  const task = { id: 't', serviceId, specVersion, slot: 1, spec: spec?.task, endpoint: { spec: spec?.endpoint } }
  await store.update(
    tx => void tx.create('task', make('Task', { ...task, desiredState: 'running', status: { state: 'failed' } })),
  )
  const { changes } = await deploy(undefined)
  const { revisions } = store.view().get('stack', 'shop') ?? assert.fail()
  assert.deepEqual(
    revisions.map(({ unapproved }) => unapproved === true),
    [false, true, false],
  )
  assert.deepEqual(changes[0]?.problems, ['the rollback stops it, because it has 0 replicas in revision 1'])
})

test('a manual change keeps the repository of the last deployment, but not its person', async () => {
  const { deploy, store } = await createWorld()
  await deploy({ services: [web(80)], origin: { repository: 'example.test/shop', person: 'ops' } }, { client: 'shoal' })
  const service = store.view().list('service')[0] ?? assert.fail()
  const spec = make('ServiceSpec', { ...service.spec, replicated: { replicas: 3 } })
  await store.update(tx => void tx.update('service', { ...service, spec }))
  await deploy({ services: [web(81)] })
  const { repository, person } = store.view().get('stack', 'shop')?.revisions[1]?.origin ?? {}
  assert.deepEqual([repository, person], ['example.test/shop', ''])
})

test('the last revision that ran well outlasts any number of failed ones', async () => {
  const { deploy, store } = await createWorld()
  const present = (): Service => store.view().list('service')[0] ?? assert.fail()
  await deploy({ services: [web(80)] })
  for (let count = 1; count <= REVISIONS_MAX + 2; count++) {
    await deploy({ services: [web(80 + count)] })
    const updateStatus = make('UpdateStatus', { state: 'paused' })
    await store.update(tx => void tx.update('service', { ...present(), updateStatus }))
  }
  assert.equal(store.view().get('stack', 'shop')?.revisions.length, REVISIONS_MAX)
  await deploy(undefined)
  assert.equal(present().spec?.endpoint?.ports[0]?.publishedPort, 80)
})

test('a rollout is replaced also by the first revision of a stack that was removed meanwhile', async () => {
  const { deploy, service } = await createWorld()
  const { signal } = new AbortController()
  for (const port of [80, 81]) await deploy({ services: [web(port)] })
  await service.remove(make('RemoveStackRequest', { name: 'shop' }), signal)
  await deploy({ services: [web(82)] })
  const report = make('ReportRolloutRequest', { name: 'shop', revision: 2, state: 'watching' })
  assert.deepEqual(await service.reportRollout(report), { replacedBy: 1 })
})

test('a deployer can roll back from an update that has failed', async () => {
  const { deploy, store } = await createWorld()
  const present = (): Service => store.view().list('service')[0] ?? assert.fail()
  for (const port of [8080, 8081]) await deploy({ services: [web(port)] })
  const updateStatus = make('UpdateStatus', { state: 'paused' })
  await store.update(tx => void tx.update('service', { ...present(), updateStatus }))
  await deploy(undefined, { revision: 1, deployer: { stacks: ['shop'] } })
  assert.equal(present().spec?.endpoint?.ports[0]?.publishedPort, 8080)
})

test('a rollback of a stack skips the failed revision also when the service was scaled after it', async () => {
  const { deploy, plan, store } = await createWorld()
  const present = (): Service => store.view().list('service')[0] ?? assert.fail()
  for (const port of [80, 81]) await deploy({ services: [web(port)] })
  const spec = make('ServiceSpec', { ...present().spec, replicated: { replicas: 3 } })
  const updateStatus = make('UpdateStatus', { state: 'paused' })
  await store.update(tx => void tx.update('service', { ...present(), spec, updateStatus }))
  await deploy(undefined, { planId: plan().planId })
  assert.equal(present().spec?.endpoint?.ports[0]?.publishedPort, 80)
})

test('a port moves from a renamed or changed service to another one of the stack', async () => {
  const { deploy, names, store } = await createWorld()
  await deploy({ services: [web(80), web(81, {}, 'shop_b')] })
  await deploy({ services: [web(81), web(80, {}, 'shop_b')] })
  const [service] = store.view().list('service')
  assert.equal(service?.previousSpec?.endpoint?.ports[0]?.publishedPort !== undefined, true)
  await assert.rejects(deploy({ services: [web(81, {}, 'shop_new')] }), { code: 'port-in-use' })
  await deploy({ services: [web(81, {}, 'shop_new')] }, { prune: true })
  assert.deepEqual(names(), ['shop_new'])
})

test("a deployment that changes a service's mode is refused with instructions", async () => {
  const { deploy } = await createWorld()
  await deploy({ services: [web(80)] })
  const changed = { ...web(80), replicated: undefined, global: {} }
  await assert.rejects(deploy({ services: [changed] }), {
    message: /^service shop_web: it is replicated .* global: remove/,
  })
})

test('a rollback of a stack restores its services, and the data of its secrets', async () => {
  const { deploy, names, store } = await createWorld()
  await deploy(withKey('old'))
  const first = store.view().findByName('secret', 'shop_key')?.id
  await deploy({ ...withKey('new'), services: [web(80, KEY_USER), web(81, {}, 'shop_more')] })
  await deploy(withKey('newest'), { prune: true })
  const reaper = new VersionReaper()
  const keys = [...reaper.keys(store.view())]
  assert.equal(keys.length, 2)
  assert.deepEqual(
    keys.flatMap(key => reaper.decide(store.view(), key).writes),
    [],
  )
  const { revision } = await deploy(undefined, { revision: 1 })
  const secret = store.view().findByName('secret', 'shop_key')
  assert.deepEqual([revision, secret?.id, Buffer.from(secret?.spec?.data ?? []).toString()], [4, first, 'old'])
  const [service] = store.view().list('service')
  assert.deepEqual([names(), service?.spec?.task?.container?.secrets[0]?.secretId], [['shop_web'], first])
  assert.equal(store.view().get('stack', 'shop')?.revisions.at(-1)?.message, 'rollback to 1')
  await assert.rejects(deploy(undefined, { revision: 9 }), { code: 'no-such-revision', message: /kept: 1, 2, 3, 4/ })
})

test("a stack's rollback skips the deployment that a service has rolled back from", async () => {
  const content = (image: string): Draft<StackContent> => ({
    services: [web(80, { task: { container: { image } } }), web(81, { task: { container: { image } } }, 'shop_more')],
  })
  const { deploy, plan, store } = await createWorld()
  await deploy(content('web:0'))
  await deploy(content('web:1'))
  const good = store.view().findByName('service', 'shop_web')?.spec
  await deploy(content('broken'))
  await store.update(tx => {
    const service = tx.findByName('service', 'shop_web') ?? assert.fail()
    tx.update('service', {
      ...service,
      spec: good,
      updateStatus: make('UpdateStatus', { state: 'rollback-completed' }),
    })
  })
  await deploy(undefined, { planId: plan().planId })
  const services = store.view().list('service')
  assert.deepEqual(
    services.map(({ spec }) => spec?.task?.container?.image),
    ['web:1', 'web:1'],
  )
})

test('a stack keeps its last revisions', async () => {
  const { deploy, store } = await createWorld()
  for (let port = 1; port <= REVISIONS_MAX + 2; port++) await deploy({ services: [web(port)] })
  const numbers = store
    .view()
    .get('stack', 'shop')
    ?.revisions.map(({ number }) => number)
  assert.deepEqual([numbers?.length, numbers?.[0]], [REVISIONS_MAX, 3])
})

test('a plan lists ending tasks, the nodes of new ones and those without a node, and changes nothing', async () => {
  const { deploy, plan, store } = await createWorld()
  await deploy({ services: [web(80)] })
  const before = store.view().version
  const large = { task: { container: { image: 'web:2' }, resources: { reservations: { memoryBytes: 6e8 } } } }
  const { changes, revision } = plan({ services: [web(80, { ...large, replicated: { replicas: 3 } })] })
  assert.deepEqual([store.view().version, revision], [before, 1])
  const [change] = changes
  assert.ok(change)
  assert.deepEqual(change.placements, [{ hostname: 'alpha', tasks: 1 }])
  assert.deepEqual(change.problems, ['2 tasks have no place now: no suitable node (insufficient resources on 1 node)'])
})

test('a plan is valid until an object that it touches changes', async () => {
  const { deploy, plan } = await createWorld()
  await deploy({ services: [web(80), web(82, {}, 'shop_b')] })
  const next: Draft<StackContent> = { services: [web(81), web(82, {}, 'shop_b')] }
  const { planId } = plan(next)
  assert.equal(plan(next).planId, planId)
  await deploy({ services: [web(83), web(82, {}, 'shop_b')] })
  await assert.rejects(deploy(next, { planId }), { code: 'plan-outdated' })
  await deploy(next, { planId: plan(next).planId })
})

test("no stack is stored while a manager's build does not know stacks", async () => {
  const old: Draft<StoreObject> = { node: { id: 'n2', role: 'manager', spec: { role: 'manager' }, description: {} } }
  const { deploy, store } = await createWorld(old)
  assert.equal((await deploy({ services: [web(80)] })).revision, 0)
  assert.deepEqual(store.view().list('stack'), [])
})

test('a stack is removed as a whole, or not at all while other services use a part of it', async () => {
  const other: Draft<StoreObject> = {
    service: {
      id: 'other',
      spec: {
        annotations: { name: 'other' },
        task: { container: { secrets: [{ secretId: 'k', secretName: 'shop_key' }] } },
      },
    },
  }
  const labels = { 'com.docker.stack.namespace': 'shop' }
  const key: Draft<StoreObject> = { secret: { id: 'k', spec: { annotations: { name: 'shop_key', labels } } } }
  const { deploy, names, service, store } = await createWorld(key, other)
  await deploy({ services: [web(80)] })
  const remove = (): Promise<unknown> => service.remove({ name: 'shop', requestId: '' }, new AbortController().signal)
  await assert.rejects(remove(), { code: 'in-use', message: /^secret shop_key: .* service: other/ })
  assert.deepEqual(names(), ['other', 'shop_web'])
  await store.update(tx => tx.remove('service', 'other'))
  await remove()
  assert.deepEqual([names(), store.view().list('secret'), store.view().list('stack')], [[], [], []])
})

test('others are told to wait while a client watches a revision', async () => {
  const { deploy, plan, service } = await createWorld()
  const isWatched = (): boolean => plan({ services: [web(90)] }).watched === true
  const report = (revision: number, state: 'succeeded' | 'left') =>
    service.reportRollout({ name: 'shop', revision, state })
  await deploy({ services: [web(80)] }, { watched: true })
  assert(isWatched())
  await report(1, 'succeeded')
  assert(!isWatched())
  await deploy({ services: [web(81)] }, { watched: true })
  await report(1, 'left')
  assert(isWatched())
  await deploy({ services: [web(82)] })
  assert.deepEqual([await report(2, 'left'), isWatched()], [{ replacedBy: 3 }, false])
})
