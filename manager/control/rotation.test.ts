import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import type { ChangeStackRequest, StackChange } from '../../src/api/generated/stacks.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { applySchedule } from '../schedule/apply-schedule.ts'
import { changeStack } from '../stack/change-stack.ts'
import { StackReconciler } from '../stack/stack-reconciler.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { createSecret, updateSecret } from './blob-commands.ts'
import { outdatedServices } from './blob-values.ts'
import { restartUsers, rotationResult } from './rotation.ts'
import { updateService } from './service-commands.ts'

const ONCE = { restart: { condition: 'none' } } as const
const keyWith = (value: string) => make('SecretSpec', { annotations: { name: 'key' }, data: Buffer.from(value) })

/**
 * The stack "shop", whose services use the secret "key". Tasks crash with the image or the value "bad", and those that
 * are not restarted complete.
 */
async function createShop(source: 'file' | 'cluster', more: Readonly<Record<string, Draft<ServiceSpec>>> = {}) {
  const store: Pick<ObjectStore, 'rehearse'> = { rehearse: change => world.store.rehearse(change) }
  const description = { capability: CAPABILITY, diskPressure: {} }
  const world: TaskWorld = await TaskWorld.create(
    [{ cluster: { id: 'c' } }, { node: { ...nodeDraft('n1').node, role: 'manager', description } }],
    [new StackReconciler({ store, createId: () => world.createId() })],
  )
  const view = () => world.store.view()
  const service = (name = 'web'): Service => view().findByName('service', `shop_${name}`) ?? assert.fail(name)
  const valueOf = (id = ''): string => Buffer.from(view().get('secret', id)?.spec?.data ?? []).toString()
  const textOf = (task: ServiceSpec['task']): string =>
    `${task?.container?.image} ${valueOf(task?.container?.secrets[0]?.secretId)}`
  const write = async <T>(change: Parameters<typeof world.store.update<T>>[0]): Promise<T> => {
    world.nowMs++
    const result = await world.store.update(change)
    for (let passedMs = 0; passedMs < 60_000; passedMs += 1_000) {
      await world.wait(1_000)
      for (const task of world.live())
        if (textOf(task.spec).includes('bad') && stateOf(task) === 'starting') await world.fail(task)
        else if (task.spec?.restart?.condition === 'none' && stateOf(task) === 'running')
          await world.fail(task, 'complete')
      await world.step()
    }
    await world.settle()
    return result
  }
  const change = (request: Draft<ChangeStackRequest>): Promise<readonly StackChange[]> =>
    write(
      tx =>
        changeStack(tx, make('ChangeStackRequest', { name: 'shop', ...request }), () => world.createId(), world.nowMs)
          .changes,
    )
  const deploy = (image: string, value = 'old', request: Draft<ChangeStackRequest> = {}) => {
    const services = Object.entries<Draft<ServiceSpec>>({ web: {}, ...more }).map(([name, own]) => {
      const container = {
        image: name === 'web' ? image : name,
        secrets: [{ secretName: 'key', file: { name: 'key' } }],
      }
      const annotations = { ...own.annotations, name: `shop_${name}` }
      return { replicated: { replicas: 1 }, ...own, annotations, task: { ...own.task, container } }
    })
    return change({ ...request, content: { services, secrets: source === 'file' ? [keyWith(value)] : [] } })
  }
  if (source === 'cluster') await world.store.update(tx => createSecret(tx, 'first', keyWith('old')))
  await deploy('v1')
  return {
    ...{ world, view, service, textOf, change, deploy },
    /** The image and the value of a service, and the secret's newest value. */
    state: (name?: string) =>
      `${textOf(service(name).spec?.task)}, stored ${valueOf(view().findByName('secret', 'key')?.id)}`,
    newest: () => view().get('stack', 'shop')?.revisions.at(-1) ?? assert.fail(),
    outdated: () => Object.keys(outdatedServices(view(), 'secret').get('key') ?? {}),
    rotate: (value: string, restarts = true) =>
      write(tx => {
        const { id, meta, spec } = tx.findByName('secret', 'key') ?? assert.fail()
        const secret = { ...keyWith(value), annotations: spec?.annotations }
        const request = { id, version: meta?.version, spec: { secret }, rotation: { person: 'ada', restarts } }
        const newId = updateSecret(tx, make('UpdateObjectRequest', request), world.createId())
        const rotated = { kind: 'secret', id: newId, deployer: undefined } as const
        if (restarts) restartUsers(tx, rotated, world.nowMs)
        return rotationResult(tx, rotated).services.map(({ name, note }) => `${name} ${note}`.trim())
      }),
    update: (edit: (spec: ServiceSpec) => Draft<ServiceSpec>, request: Draft<UpdateObjectRequest> = {}) => {
      const { id, meta, spec } = service()
      const asked = { id, version: meta?.version, spec: { service: edit(spec ?? assert.fail()) }, ...request }
      return write(tx => updateService(tx, make('UpdateObjectRequest', asked), world.nowMs))
    },
  }
}

const problemsOf = (changes: readonly StackChange[]): string => changes.flatMap(({ problems }) => problems).join('; ')

test('a restart takes the new value, but no change that would leave the tasks alone', async () => {
  const shop = await createShop('cluster')
  assert.deepEqual(await shop.rotate('new', false), [
    'shop_web still has the old value, until its next update or restart',
  ])
  const [task] = shop.world.live()
  await shop.update(spec => spec)
  await shop.update(spec => ({ ...spec, replicated: { replicas: 2 } }))
  await shop.update(spec => ({
    ...spec,
    annotations: { ...spec.annotations, labels: { ...spec.annotations?.labels, a: 'b' } },
  }))
  await shop.update(spec => ({ ...spec, task: { ...spec.task, placement: { constraints: ['node.id==n1'] } } }))
  assert.ok(shop.world.live().some(({ id }) => id === task?.id))
  assert.deepEqual([shop.state(), shop.outdated()], ['v1 old, stored new', ['shop_web']])
  await shop.update(spec => ({ ...spec, task: { ...spec.task, forceUpdate: 1 } }))
  assert.deepEqual(
    [shop.world.live().map(({ spec }) => shop.textOf(spec)), shop.outdated()],
    [['v1 new', 'v1 new'], []],
  )
})

test('a rotation repeats no finished command, also at the next deployment, and a scheduled run takes it', async () => {
  const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@every 24h' }
  const shop = await createShop('cluster', {
    migrate: { task: ONCE },
    report: { task: ONCE, annotations: { labels }, replicated: { replicas: 0 } },
  })
  assert.deepEqual(await shop.rotate('new'), [
    'shop_migrate is not run again, and gets the new value when it next changes',
    'shop_report gets the new value with its next run',
    'shop_web',
  ])
  assert.deepEqual([shop.state(), shop.outdated()], ['v1 new, stored new', []])
  assert.ok((await shop.deploy('v1')).every(({ action }) => action === 'none'))
  assert.equal(shop.view().tasksOfService(shop.service('migrate').id).length, 1)
  const report = shop.service('report')
  const run = applySchedule(shop.view(), report, report.schedule?.nextRunMs ?? 0)
  assert.equal(shop.textOf(run.spec?.task), 'report new')
})

for (const source of ['file', 'cluster'] as const) {
  test(`a plain rollback undoes the code, and keeps a rotated secret of the ${source}`, async () => {
    const shop = await createShop(source)
    await shop.deploy('v2')
    await shop.rotate('new')
    const { number, rotations, isRotation, person } = shop.newest()
    assert.deepEqual([number, rotations, isRotation, person], [3, ['secret key rotated by ada'], true, 'ada'])
    await shop.change({ person: 'bob' })
    assert.deepEqual(
      [shop.state(), shop.newest().message, shop.newest().person],
      ['v1 new, stored new', 'rollback to 1', 'bob'],
    )
  })

  test(`an automatic rollback keeps a rotated secret of the ${source}, or names the old value`, async () => {
    const shop = await createShop(source)
    await shop.rotate('new')
    await shop.deploy('bad', 'new', { onFailure: {} })
    assert.deepEqual([shop.state(), shop.newest().message], ['v1 new, stored new', 'rollback to 2 after a failure'])
    await shop.rotate('bad', false)
    await shop.deploy('v2', 'bad', { onFailure: {} })
    assert.deepEqual([shop.state(), shop.outdated()], ['v1 new, stored bad', ['shop_web']])
    assert.equal(shop.newest().message, 'rollback to 4, with the old value of secret key, after a failure')
  })
}

test('a named revision or an outdated file warns of a replaced value, and one can keep the new', async () => {
  const shop = await createShop('file')
  await shop.deploy('v2')
  await shop.rotate('new')
  assert.match(problemsOf(await shop.change({ revision: 1, keepsSecrets: true })), /^keeps its new value/)
  assert.equal(shop.state(), 'v1 new, stored new')
  assert.equal(problemsOf(await shop.change({ revision: 2 })), 'brings back the value that ada has replaced')
  assert.equal(shop.state(), 'v2 old, stored old')
  await shop.rotate('newer', false)
  assert.equal(problemsOf(await shop.deploy('v2')), 'brings back the value that ada has replaced')
  assert.deepEqual([shop.state(), shop.newest().rollbackTo], ['v2 old, stored old', 2])
})

test('the deployment before many rotations can still be undone', async () => {
  const shop = await createShop('cluster')
  await shop.deploy('v2')
  for (let round = 1; round <= 10; round++) await shop.rotate(`new${round}`)
  await shop.change({})
  assert.equal(shop.state(), 'v1 new10, stored new10')
})

test("a service's rollback keeps a rotated value, unless it undoes the rotation itself", async () => {
  const shop = await createShop('cluster')
  await shop.rotate('new', false)
  await shop.update(withImage('v2'))
  await shop.update(spec => spec, { rollback: true })
  assert.deepEqual(
    shop.world.live().map(({ spec }) => shop.textOf(spec)),
    ['v1 new'],
  )
  await shop.rotate('wrong')
  await shop.update(spec => spec, { rollback: true })
  assert.deepEqual([shop.state(), shop.outdated()], ['v1 new, stored wrong', ['shop_web']])
  assert.deepEqual([shop.newest().rotations, shop.newest().person], [['old value of secret key'], ''])
})

test('a rotation that breaks a service is rolled back by its failure action, which names the old value', async () => {
  const shop = await createShop('cluster', { web: { update: { failureAction: 'rollback' } } })
  await shop.rotate('bad')
  assert.equal(shop.state(), 'v1 old, stored bad')
  assert.match(shop.service().rollout?.reason ?? '', /; it has the old value of secret key$/)
})

test('a rollback shows a held job as it is, and says that it does not run', async () => {
  const annotations = { labels: { 'compose.service': 'web' } }
  const shop = await createShop('cluster', { web: { annotations, task: ONCE } })
  await shop.deploy('v2')
  const [{ before, after, problems } = assert.fail()] = await shop.change({})
  assert.deepEqual(problems, ['it is not run again until the next deployment'])
  assert.deepEqual(
    [after?.service?.annotations, after?.service?.replicated],
    [before?.service?.annotations, { replicas: 1 }],
  )
  assert.equal(shop.service().spec?.replicated?.replicas, 0)
})
