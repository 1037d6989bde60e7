/** What deployments refuse, warn of and forecast about volumes. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Mount, ServiceSpec } from '../../src/api/generated/specs.ts'
import { VolumeWorld } from '../../test/support/volume-world.ts'
import { StackService } from './stack-service.ts'

const SINGLE = { 'shoal.volume.single-writer': 'true' }

interface Options extends Draft<ServiceSpec> {
  readonly image?: string
  readonly labels?: Record<string, string>
  readonly source?: string
  readonly readOnly?: boolean
}

function service(name: string, { image = 'app', labels = {}, source = 'data', readOnly, ...more }: Options = {}) {
  const mounts = [{ type: 'volume' as const, source, target: '/data', readOnly }]
  return { annotations: { name, labels }, replicated: { replicas: 1 }, task: { container: { image, mounts } }, ...more }
}

async function createStacks() {
  const world = await VolumeWorld.create(['n1', 'n2'], [])
  const stacks = new StackService(world)
  const request = (services: readonly Draft<ServiceSpec>[], name: string, prune: boolean) =>
    make('ChangeStackRequest', { name, content: { services }, prune })
  return {
    world,
    plan: (services: readonly Draft<ServiceSpec>[]) =>
      stacks.plan(request(services, 'shop', true), world.volumes.inventories).changes.flatMap(each => each.volumes),
    /** @returns the warnings */
    deploy: async (services: readonly Draft<ServiceSpec>[], { name = 'shop', prune = false } = {}) => {
      const { changes } = await stacks.deploy(request(services, name, prune), new AbortController().signal)
      await world.run(12_000)
      return changes.flatMap(({ problems }) => problems).join('\n')
    },
    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  }
}

test('a volume with a single writer refuses a second replica, start-first and a second service', async () => {
  await using stacks = await createStacks()
  const db = (more: Options = {}) => service('db', { labels: SINGLE, ...more })
  const autoscaled = { ...SINGLE, 'swarm.autoscaler': 'true', 'swarm.autoscaler.maximum': '3' }
  assert.equal(await stacks.deploy([db(), service('web', { readOnly: true })]), '')
  await assert.rejects(stacks.deploy([db({ replicated: { replicas: 2 } })]), /db could run several tasks/)
  await assert.rejects(stacks.deploy([db({ labels: autoscaled })]), /db could run several tasks/)
  await assert.rejects(stacks.deploy([db({ update: { order: 'start-first' } })]), /with start-first/)
  await assert.rejects(stacks.deploy([db({ rollback: { order: 'start-first' } })]), /with start-first/)
  const other = service('other', { image: 'tool', replicated: undefined, global: {} })
  await assert.rejects(stacks.deploy([other], { name: 'tools' }), /volume data has one writer/)
  await assert.rejects(stacks.deploy([service('web')]), /services db and web would both write it/)
  await stacks.deploy([service('pg', { labels: SINGLE })], { prune: true })
  await stacks.deploy([db({ source: 'db-{{.Task.Slot}}', replicated: { replicas: 2 } })])
})

test('a renamed service is refused beside its old self, and so is a second database server', async () => {
  await using stacks = await createStacks()
  await stacks.deploy([service('db'), service('pg', { image: 'postgres:17', source: 'pgdata' })])
  await assert.rejects(stacks.deploy([service('renamed')]), /db and renamed would run the same image .* --prune/)
  const second = service('pg2', { image: 'docker.io/library/postgres:18', source: 'pgdata' })
  await assert.rejects(stacks.deploy([second], { name: 'other' }), /pg and pg2 would run the same image/)
  const meant = service('twin', { labels: { 'shoal.volume.single-writer': 'false' } })
  assert.equal(await stacks.deploy([meant]), '')
  assert.match(await stacks.deploy([service('tool', { image: 'tool' })]), /^service db writes volume data too[^\n]*$/)
})

test('services that share a volume may not ask for different copies or repositories', async () => {
  await using stacks = await createStacks()
  const asking = (name: string, labels: Record<string, string>) => service(name, { image: name, labels })
  await stacks.deploy([asking('a', { 'shoal.volume.copies': '1', 'shoal.volume.backup': 'one' })])
  for (const labels of [{ 'shoal.volume.copies': '2' }, { 'shoal.volume.backup': 'two' }] as Record<string, string>[])
    await assert.rejects(stacks.deploy([asking('b', labels)]), /a and b share volume data, and their settings/)
})

test('warnings are given once: of replicas, start-first, and a volume that replaces one with data', async () => {
  await using stacks = await createStacks()
  const scaled = (replicas: number, more: Options = {}) => [service('db', { replicated: { replicas }, ...more })]
  assert.equal(await stacks.deploy(scaled(1)), '')
  assert.match(await stacks.deploy(scaled(2)), /^each node has its own volume data/)
  assert.equal(await stacks.deploy(scaled(3)), '')
  assert.match(await stacks.deploy(scaled(1, { update: { order: 'start-first' } })), /^with start-first/)
  assert.match(await stacks.deploy(scaled(1, { source: 'pgdata' })), /pgdata replaces data at \/data, without its data/)
  assert.match(await stacks.deploy(scaled(1)), /data replaces pgdata at \/data, with other data/)
})

test('changes of a mount that part a program from its data are warned of', async () => {
  const withMount = (mount: Draft<Mount>, more: Options = {}) => ({
    ...service('db', more),
    task: {
      container: { image: 'app', mounts: [{ type: 'volume' as const, source: 'data', target: '/data', ...mount }] },
    },
  })
  const other = (more: Options) => ({ ...service('other', { image: 'tool', ...more }), replicated: undefined })
  const cases: readonly (readonly [Draft<ServiceSpec>, RegExp])[] = [
    [withMount({ source: 'data-{{.Task.Slot}}' }), /`shoal volume use data-1 --node n1 --source data`/],
    [withMount({ target: '/db' }), /volume data moves from \/data to \/db/],
    [withMount({ volume: { driver: { options: { type: 'tmpfs' } } } }), /the new driver options have no effect/],
    [other({ global: {} }), /is not sticky in this service/],
    [other({ replicatedJob: {}, source: 'data-{{.Task.Slot}}' }), /^the first task of a job has its node's id/],
  ]
  for (const [spec, warning] of cases) {
    await using stacks = await createStacks()
    await stacks.deploy([service('db')])
    assert.match(await stacks.deploy([spec]), warning)
  }
})

test('a plan says what happens to data', async () => {
  await using stacks = await createStacks()
  stacks.world.report('n2', { plain: ['old'] })
  assert.deepEqual(stacks.plan([service('db')]), ['volume data starts empty on node n1'])
  assert.deepEqual(stacks.plan([service('db', { source: 'old' })]), [
    'volume old starts with the data found on node n2',
  ])
  await stacks.deploy([service('db', { replicated: { replicas: 2 } })])
  const [first, second] = stacks.world.places().map(place => place.split('@')[1])
  assert.deepEqual(stacks.plan([service('db', { image: 'app:2' })]), [
    `volume data keeps its data on node ${first}`,
    `volume data on node ${second} is left behind; its data is kept`,
  ])
  assert.equal(stacks.plan([service('pg')]).at(-1), `volume data keeps its data on node ${first}`)
})
