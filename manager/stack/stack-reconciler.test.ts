import assert from 'node:assert/strict'
import test from 'node:test'
import { overwrite } from '../store/test-store.ts'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { AddressState, Service, StackRevision, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import type { ChangeStackRequest } from '../../src/api/generated/stacks.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { isTaskServing, stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { endingRevision } from '../control/revision-outcome.ts'
import { updateService } from '../control/service-commands.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { stackObjects } from '../store/stack-objects.ts'
import { changeStack } from './change-stack.ts'
import { updateNewest } from './revisions.ts'
import { StackReconciler } from './stack-reconciler.ts'

const ROLLS_BACK = { onFailure: {} }
const MINUTE_MS = 60_000

type Services = Readonly<Record<string, string | Draft<ServiceSpec>>>

const spec = (image: string, more: Draft<ServiceSpec> = {}): Draft<ServiceSpec> => ({
  ...more,
  task: { ...more.task, container: { image, ...more.task?.container } },
})

/** The stack "shop" under the leader's deciders. Tasks of the image "bad" crash, and those of "stuck" never start. */
async function createShop(capability = CAPABILITY) {
  const store: Pick<ObjectStore, 'rehearse'> = { rehearse: change => world.store.rehearse(change) }
  // No update waits for a node under disk pressure to pull ahead.
  const node = { ...nodeDraft('n1').node, role: 'manager', description: { capability, diskPressure: {} } } as const
  const world: TaskWorld = await TaskWorld.create(
    [{ cluster: { id: 'c' } }, { node }],
    [new StackReconciler({ store, createId: () => world.createId() })],
  )
  const imageOf = (task: Task): string => task.spec?.container?.image ?? ''
  const service = (name: string): Service =>
    world.store.view().findByName('service', `shop_${name}`) ?? assert.fail(name)
  const revisions = (): readonly StackRevision[] => world.store.view().get('stack', 'shop')?.revisions ?? []
  /** Further images whose tasks crash. */
  const broken = new Set<string>()
  const crashes = (image: string): boolean => image.startsWith('bad') || broken.has(image)
  const pass = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 500) {
      await world.wait(500)
      for (const task of world.live())
        if (crashes(imageOf(task)) && stateOf(task) === 'starting') await world.fail(task)
      await world.step(task => imageOf(task) !== 'stuck' || stateOf(task) !== 'starting')
    }
    await world.settle()
  }
  const change = async (request: Draft<ChangeStackRequest>, forMs = MINUTE_MS): Promise<void> => {
    const asked = make('ChangeStackRequest', { name: 'shop', client: 'shoal', ...request })
    await world.store.update(tx => changeStack(tx, asked, () => world.createId(), ++world.nowMs))
    await pass(forMs)
  }
  return {
    ...{ world, pass, change, service, revisions, broken },
    deploy: (all: Services, more: Draft<ChangeStackRequest> = {}, forMs?: number) => {
      const services = Object.entries(all).map(([name, given]) => {
        const own = typeof given === 'string' ? spec(given) : given
        return { replicated: { replicas: 1 }, ...own, annotations: { ...own.annotations, name: `shop_${name}` } }
      })
      return change({ ...more, content: { ...more.content, services } }, forMs)
    },
    /** As Docker's client. */
    update: async (name: string, edit: (old: ServiceSpec) => ServiceSpec, forMs = MINUTE_MS) => {
      const old = service(name)
      const wanted = { service: edit(old.spec ?? assert.fail()) }
      const request = make('UpdateObjectRequest', { id: old.id, version: old.meta?.version, spec: wanted })
      await world.store.update(tx =>
        endingRevision(tx, old, ++world.nowMs, () => updateService(tx, request, world.nowMs)),
      )
      await pass(forMs)
    },
    states: () =>
      revisions()
        .map(({ outcome }) => outcome?.state)
        .join(' '),
    images: () =>
      stackObjects(world.store.view(), 'shop')
        .services.map(each => each.spec?.task?.container?.image)
        .join(' '),
  }
}

const scaled =
  (replicas: number) =>
  (old: ServiceSpec): ServiceSpec => ({ ...old, replicated: { replicas } })

test('the leader rolls a failed deployment back to the newest good one, and keeps scaling done meanwhile', async () => {
  const shop = await createShop()
  for (const image of ['v1', 'v2']) await shop.deploy({ api: image, web: image }, ROLLS_BACK)
  await shop.deploy({ api: 'v3', web: 'bad' }, ROLLS_BACK, 500)
  await shop.update('api', scaled(3))
  assert.deepEqual([shop.images(), shop.states()], ['v2 v2', 'succeeded succeeded failed succeeded'])
  assert.deepEqual(
    [shop.revisions()[2]?.outcome?.service, shop.service('api').spec?.replicated?.replicas],
    ['shop_web', 3],
  )
})

test('a rollback that changes nothing in the service that has failed does not succeed', async () => {
  const shop = await createShop()
  await shop.deploy({ web: 'v1' }, ROLLS_BACK)
  shop.broken.add('v1')
  await shop.deploy({ web: 'bad' }, ROLLS_BACK)
  assert.deepEqual([shop.images(), shop.states()], ['v1', 'succeeded failed failed'])
  await shop.deploy({ web: 'v1' }, ROLLS_BACK)
  assert.equal(shop.states(), 'succeeded failed failed failed failed')
  await shop.change({})
  assert.deepEqual([shop.revisions().length, shop.revisions().at(-1)?.outcome?.state], [6, 'failed'])
})

test('a failed deployment stays without a policy, and while an older manager may lead', async () => {
  for (const [capability, policy] of [
    [CAPABILITY, {}],
    [6, ROLLS_BACK],
  ] as const) {
    const shop = await createShop(capability)
    for (const web of ['v1', 'bad']) await shop.deploy({ web }, policy)
    assert.deepEqual([shop.images(), shop.states()], ['bad', 'succeeded failed'])
  }
})

test('a deployment that is replaced, or changed by hand, is superseded and not rolled back', async () => {
  const shop = await createShop()
  for (const web of ['v1', 'stuck', 'v2', 'stuck']) await shop.deploy({ web }, ROLLS_BACK)
  await shop.update('web', withImage('v3'))
  assert.deepEqual([shop.images(), shop.states()], ['v3', 'succeeded superseded succeeded superseded succeeded'])
})

test("an update by Docker's client that rolls itself back is a failed revision", async () => {
  const shop = await createShop()
  for (const image of ['v1', 'v2']) await shop.deploy({ web: spec(image, { update: { failureAction: 'rollback' } }) })
  await shop.update('web', withImage('bad'))
  assert.equal(shop.states(), 'succeeded succeeded failed')
  await shop.change({})
  assert.equal(shop.images(), 'v2')
})

test('a service rollback to a failed version is a failed revision, and the stack returns from it', async () => {
  const shop = await createShop()
  for (const web of ['v1', 'v2', 'bad']) await shop.deploy({ web }, ROLLS_BACK)
  const { id, meta } = shop.service('web')
  const request = make('UpdateObjectRequest', { id, version: meta?.version, rollback: true })
  await shop.world.store.update(tx => updateService(tx, request, shop.world.nowMs))
  await shop.pass(MINUTE_MS)
  assert.deepEqual([shop.images(), shop.revisions().at(-1)?.outcome?.state], ['bad', 'failed'])
  await shop.change({})
  assert.equal(shop.images(), 'v2')
})

test('a first version that never becomes healthy is no target, and fails at its deadline', async () => {
  const shop = await createShop()
  await shop.deploy({ web: spec('stuck', { annotations: { labels: { 'shoal.update.progress-timeout': '30s' } } }) })
  assert.match(shop.revisions()[0]?.outcome?.reason ?? '', /^no progress for 30s: task shop_web.1 is still starting/)
  await shop.deploy({ web: 'bad' }, ROLLS_BACK)
  assert.deepEqual([shop.images(), shop.states()], ['bad', 'failed failed'])
})

test('a slow start within its start period is not rolled back', async () => {
  const shop = await createShop()
  await shop.deploy({ db: 'v1' })
  await shop.deploy(
    { db: spec('stuck', { task: { container: { healthcheck: { startPeriodNs: 1800e9 } } } }) },
    ROLLS_BACK,
  )
  await shop.world.wait(25 * MINUTE_MS)
  assert.equal(shop.states(), 'succeeded running')
  await shop.world.advance(MINUTE_MS)
  assert.equal(shop.states(), 'succeeded succeeded')
})

test('a version that had no replicas, and has failed since, is replaced by the one before it', async () => {
  const shop = await createShop()
  await shop.deploy({ api: 'v1', web: 'v1' })
  await shop.deploy({ api: 'v2', web: spec('bad', { replicated: { replicas: 0 } }) })
  await shop.update('web', scaled(2))
  await shop.change({})
  assert.deepEqual([shop.images(), shop.service('web').spec?.replicated?.replicas], ['v2 v1', 1])
})

test('a first version that was replaced before it started, and has served since, is a target', async () => {
  const shop = await createShop()
  const web = (image: string) => spec(image, { update: { order: 'start-first' } })
  await shop.deploy({ api: 'v1', web: web('v1') }, {}, 0)
  await shop.deploy({ api: 'v1', web: web('bad1') })
  await shop.update('api', withImage('v2'))
  await shop.deploy({ api: 'v2', web: web('bad2') }, ROLLS_BACK)
  assert.deepEqual([shop.images(), shop.states()], ['v2 v1', 'superseded failed succeeded failed succeeded'])
})

test('a version whose only run has failed is no target', async () => {
  const shop = await createShop()
  const cron = (image: string) => spec(image, { replicated: { replicas: 0 }, task: { restart: { condition: 'none' } } })
  await shop.deploy({ cron: cron('v1') })
  await shop.deploy({ cron: cron('bad') })
  await shop.update('cron', scaled(1))
  await shop.deploy({ cron: cron('v3') })
  await shop.change({})
  assert.equal(shop.images(), 'v1')
})

test('the working part of a failed deployment is kept once it has been left for an hour', async () => {
  for (const [leftMs, images] of [
    [0, 'v1 v1'],
    [60 * MINUTE_MS, 'v2 v1'],
  ] as const) {
    const shop = await createShop()
    await shop.deploy({ api: 'v1', web: 'v1' })
    await shop.deploy({ api: 'v2', web: 'bad' })
    await shop.world.wait(leftMs)
    await shop.deploy({ api: 'bad', web: 'bad' }, ROLLS_BACK)
    assert.equal(shop.images(), images)
  }
})

test('a failed revision stays failed, and another records that its services have started after all', async () => {
  const shop = await createShop()
  await shop.deploy({ web: 'bad' })
  await shop.world.advance(MINUTE_MS)
  assert.equal(shop.states(), 'failed succeeded')
})

test('a rollback gives each service the value of a secret that it had', async () => {
  const shop = await createShop()
  const user = (image: string) =>
    spec(image, { task: { container: { secrets: [{ secretName: 'key', file: { name: 'k' } }] } } })
  const key = (data: string) => ({ content: { secrets: [{ annotations: { name: 'key' }, data: Buffer.from(data) }] } })
  const ids = () => ['api', 'web'].map(name => shop.service(name).spec?.task?.container?.secrets[0]?.secretId)
  await shop.deploy({ api: user('v1'), web: user('v1') }, key('old'))
  await shop.deploy({ web: user('v2') }, key('new'))
  const before = ids()
  await shop.deploy({ api: user('bad'), web: user('v3') }, { ...key('newest'), ...ROLLS_BACK })
  assert.deepEqual([ids(), new Set(before).size], [before, 2])
})

const MIGRATION = { task: { restart: { condition: 'none' } } } as const
const after = (what: string, image: string) =>
  spec(image, { annotations: { labels: { 'shoal.depends-on': what, 'shoal.update.progress-timeout': '30s' } } })

test('a rollback and a drain wait for a running migration', async () => {
  const shop = await createShop()
  await shop.deploy({ api: 'v1', web: 'v1' })
  await shop.deploy({ api: 'bad', migrate: spec('m', MIGRATION), web: after('migrate:completed', 'v2') }, ROLLS_BACK)
  await shop.world.setNode('n1', { availability: 'drain' })
  await shop.world.wait(0)
  await shop.world.wait(20 * MINUTE_MS)
  assert.equal(shop.revisions()[1]?.rollbackNote, 'the job shop_migrate to end')
  await shop.world.fail(
    shop.world.live().find(task => task.serviceId === shop.service('migrate').id),
    'complete',
  )
  await shop.pass(5_000)
  assert.equal(shop.images(), 'v1 v1')
})

test('a rollback waits for a task that works on its data, and stops one that is idle past its deadline', async () => {
  const shop = await createShop()
  await shop.deploy({ api: 'v1', db: 'v1' })
  await shop.deploy({ api: 'bad', db: 'stuck' }, ROLLS_BACK, 0)
  const starting = () => shop.world.live().find(task => task.spec?.container?.image === 'stuck')
  const report = (initializing: boolean) =>
    shop.world.store.update(tx => {
      const task = starting() ?? assert.fail('it was stopped')
      tx.update('task', { ...task, status: make('TaskStatus', { ...task.status, initializing }) })
    })
  while (stateOf(starting() ?? {}) !== 'starting') await shop.pass(500)
  await report(true)
  await shop.pass(MINUTE_MS)
  await shop.world.wait(20 * MINUTE_MS)
  assert.equal(shop.revisions()[1]?.rollbackNote, 'shop_db to finish initialising')
  await report(false)
  await shop.pass(MINUTE_MS)
  assert.equal(shop.images(), 'v1 v1')
})

test('a drain leaves a database running for the migration that depends on it', async () => {
  const shop = await createShop()
  await shop.deploy({
    db: 'db',
    migrate: spec('m', { ...after('db:healthy', 'm'), ...MIGRATION }),
    web: after('migrate:completed', 'v1'),
  })
  const serving = (name: string) =>
    shop.world.live().find(task => task.serviceId === shop.service(name).id && isTaskServing(task))
  await shop.world.setNode('n1', { availability: 'drain' })
  await shop.world.advance(10 * MINUTE_MS)
  assert(serving('db'))
  await shop.world.fail(serving('migrate'), 'complete')
  await shop.world.advance(2 * MINUTE_MS)
  assert.equal(serving('db'), undefined)
})

test('a rollback keeps a manual update of a service that the deployment has left alone', async () => {
  const shop = await createShop()
  await shop.deploy({ api: 'v1', web: 'v1' })
  await shop.deploy({ api: 'v1', web: 'bad' }, ROLLS_BACK, 500)
  await shop.update('api', withImage('hotfix'))
  assert.equal(shop.images(), 'hotfix v1')
})

test('an update that waits for a broken dependency fails at its deadline', async () => {
  const shop = await createShop()
  await shop.deploy({ db: 'bad', web: 'v1' })
  await shop.deploy({ db: 'bad', web: after('db:healthy', 'v2') })
  assert.match(shop.revisions()[1]?.outcome?.reason ?? '', /no progress for 30s of waiting for shop_db to be healthy/)
})

test("the leader's rollback keeps a deployer's limits", async () => {
  const shop = await createShop()
  await shop.deploy({
    web: spec('v1', { task: { container: { mounts: [{ type: 'bind', source: '/', target: '/h' }] } } }),
  })
  await shop.deploy({ web: 'bad:1' }, { ...ROLLS_BACK, deployer: { stacks: ['shop'] } })
  assert.equal(shop.images(), 'bad:1')
  assert.match(shop.revisions()[1]?.rollbackNote ?? '', /a deployer may not/)
})

test('a revision that version 0.3.0 has left unconfirmed is judged afresh', async () => {
  const shop = await createShop()
  for (const web of ['v1', 'v2']) await shop.deploy({ web })
  const revisions = shop
    .revisions()
    .map(each => ({ ...each, outcome: undefined, awaited: [], unconfirmed: each.number === 2 }))
  await shop.world.store.update(tx => {
    overwrite(tx, 'stack', { ...(tx.get('stack', 'shop') ?? assert.fail()), revisions })
    tx.update('service', { ...shop.service('web'), rollout: undefined })
  })
  await shop.pass(1_000)
  await shop.deploy({ web: 'bad' }, ROLLS_BACK)
  assert.equal(shop.images(), 'v2')
})

test("another client's change becomes a revision after some seconds, and an empty stack is deleted", async () => {
  const shop = await createShop()
  await shop.deploy({ web: 'v1' })
  await shop.update('web', withImage('v2'), 4_500)
  assert.equal(shop.states(), 'succeeded')
  await shop.pass(500)
  assert.equal(shop.states(), 'succeeded running')
  await shop.world.remove('service', shop.service('web').id)
  await shop.pass(500)
  assert.equal(shop.states(), '')
})

test('while services keep changing, they are not compared with the revision', async t => {
  const { world, deploy, update } = await createShop()
  await deploy({ web: 'web:1', db: 'db:1' })
  await update('web', old => ({ ...old, replicated: { replicas: 2 } }), 0)
  const view = world.store.view()
  const list = t.mock.method(view, 'list')
  const decision = new StackReconciler({ store: world.store, createId: () => '' }).decide(view, 'shop', world.nowMs)
  assert.ok(decision.wakeAtMs)
  assert.equal(list.mock.calls.filter(call => call.arguments[0] === 'service').length, 1)
})

const CHECKED = { ...ROLLS_BACK, checksAddresses: true }
const ROUTE = { 'shoal.http': 'shop.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }

/** A shop whose service "web" has a route. `observe` stores what AddressObserver would. */
async function createSite() {
  const shop = await createShop()
  await shop.world.store.update(tx => {
    const spec = make('ClusterSpec', { annotations: { labels: { 'shoal.http.ingress': 'true' } } })
    tx.update('cluster', { ...(tx.cluster() ?? assert.fail()), spec })
  })
  const observe = async (state: AddressState, isFinal = true): Promise<void> => {
    assert.equal(shop.revisions().at(-1)?.addressCheck?.isDue, true)
    const addresses = [{ service: 'shop_web', isRoute: true, seen: { state, note: 'the proxy answers 502' } }]
    const addressCheck = make('AddressCheck', { services: ['shop_web'], isDue: true, report: { addresses, isFinal } })
    await shop.world.store.update(tx => updateNewest(tx, 'shop', revision => ({ ...revision, addressCheck })))
    await shop.pass(MINUTE_MS)
  }
  const deploy = async (image: string, more: Draft<ChangeStackRequest> = CHECKED, others: Services = {}) =>
    shop.deploy({ web: spec(image, { annotations: { labels: ROUTE } }), ...others }, more)
  await deploy('v1')
  assert.equal(shop.states(), 'running')
  await observe('answered')
  return { ...shop, deploy, observe }
}

test('a revision whose address does not answer fails, and its rollback is checked too', async () => {
  const site = await createSite()
  await site.deploy('v2')
  await site.observe('silent', false)
  assert.equal(site.states(), 'succeeded running')
  await site.observe('silent')
  assert.deepEqual([site.images(), site.states()], ['v1', 'succeeded failed running'])
  assert.match(site.revisions()[1]?.outcome?.reason ?? '', /^does not answer through the HTTP ingress: the/)
})

test('without an ingress a revision fails but stays, is a target for rollbacks, and recovers', async () => {
  const site = await createSite()
  await site.deploy('v2')
  await site.observe('unserved')
  assert.deepEqual([site.images(), site.states()], ['v2', 'succeeded failed'])
  await site.deploy('bad')
  await site.observe('unserved')
  assert.deepEqual([site.images(), site.states()], ['v2', 'succeeded failed failed failed'])
  await site.observe('answered')
  assert.equal(site.states(), 'succeeded failed failed failed succeeded')
})

test('a silent service that the revision has not changed fails it without a rollback', async () => {
  const site = await createSite()
  await site.deploy('v1', CHECKED, { worker: 'w1' })
  await site.observe('silent')
  assert.deepEqual([site.states(), site.revisions()[1]?.rollbackNote], ['succeeded failed', 'a rollback cannot help'])
})

test('a silent version is no target for rollbacks, whether it was tried again or replaced meanwhile', async () => {
  const site = await createSite()
  for (let run = 0; run < 2; run++) {
    await site.deploy('v2', { checksAddresses: true })
    await site.observe('silent')
  }
  await site.deploy('v3')
  await site.observe('silent', false)
  await site.deploy('bad')
  assert.deepEqual([site.images(), site.states()], ['v1', 'succeeded failed failed superseded failed running'])
})

test('a revision waits for no request unless its client asks for that, and it has an address', async () => {
  const site = await createSite()
  await site.deploy('v2', ROLLS_BACK)
  await site.change({
    ...CHECKED,
    prune: true,
    content: { services: [{ ...spec('w'), annotations: { name: 'shop_w' }, replicated: { replicas: 1 } }] },
  })
  assert.equal(site.states(), 'succeeded succeeded succeeded')
})
