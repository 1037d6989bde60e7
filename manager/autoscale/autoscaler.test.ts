import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Service, StoreObject } from '../../src/api/generated/objects.ts'
import type { QueryMetric } from '../../src/base/query-metric.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { createTestStore } from '../store/test-store.ts'
import { Autoscaler } from './autoscaler.ts'
import { readAutoscaleLabels } from './autoscale-labels.ts'
import { startScaling } from './scaled-service.ts'

const MINUTE_MS = 60_000
const BY_QUERY = {
  'swarm.autoscaler': 'true',
  'swarm.autoscaler.min': '2',
  'swarm.autoscaler.max': '9',
  'swarm.autoscaler.query': 'sum(rate(http_requests_total{service="web"}[1m]))',
  'swarm.autoscaler.query-target': '100',
  'swarm.autoscaler.prometheus': 'http://prometheus.example:9090',
}

function serviceOf(labels: Readonly<Record<string, string>>, rest: Draft<Service> = {}): Service {
  return make('Service', {
    id: 's',
    ...rest,
    spec: { annotations: { name: 'web', labels }, replicated: { replicas: 3 }, task: {}, ...rest.spec },
  })
}

async function setUp(service: Service, queryMetric: QueryMetric, more: readonly Draft<StoreObject>[] = []) {
  const clock = new FakeClock()
  const { store } = await createTestStore({ objects: [{ service }, ...more], nowMs: () => clock.nowMs() })
  const autoscaler = new Autoscaler({ store, clock, logger: new MemoryLogger(), queryMetric })
  autoscaler.start()
  const now = (): Service => {
    const found = store.view().get('service', 's')
    assert(found !== undefined)
    return found
  }
  const replicas = (): number | undefined => now().spec?.replicated?.replicas
  return { clock, store, autoscaler, now, replicas }
}

test('the autoscaler follows a query: up soon, down after the cool-down, with the reason in the status', async () => {
  let value = 620
  const asked: string[] = []
  const before = { replicated: { replicas: 1 } }
  await using world = await setUpDisposable(serviceOf(BY_QUERY, { previousSpec: before }), async (url, query) => {
    asked.push(`${url} ${query}`)
    return value
  })
  await world.clock.advance(MINUTE_MS)
  assert.equal(world.replicas(), 7)
  assert.equal(world.now().autoscale?.message, 'scaled from 3 to 7: the query gives 620, 100 per replica wanted')
  assert.equal(world.now().previousSpec?.replicated?.replicas, 7)
  assert.equal(asked[0], `${BY_QUERY['swarm.autoscaler.prometheus']} ${BY_QUERY['swarm.autoscaler.query']}`)
  value = 10
  await world.clock.advance(4 * MINUTE_MS)
  assert.equal(world.replicas(), 7)
  await world.clock.advance(2 * MINUTE_MS)
  assert.equal(world.replicas(), 2)
})

test('the autoscaler removes no replica while a metric source fails or hangs, and shows the error', async () => {
  let answer: (signal: AbortSignal) => Promise<number> = async () => Promise.reject(new Error('no such host'))
  await using world = await setUpDisposable(serviceOf(BY_QUERY), async (_url, _query, signal) => answer(signal))
  await world.clock.advance(20 * MINUTE_MS)
  assert.deepEqual([world.replicas(), world.now().autoscale?.problem], [3, 'no such host'])
  answer = async signal =>
    new Promise((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason as Error))
    })
  await world.clock.advance(20 * MINUTE_MS)
  const silent = 'Prometheus did not answer within 5 seconds'
  assert.deepEqual([world.replicas(), world.now().autoscale?.problem], [3, silent])
  answer = async () => 500
  await world.clock.advance(MINUTE_MS)
  assert.deepEqual([world.replicas(), world.now().autoscale?.problem], [5, ''])
})

test('the autoscaler leaves services alone during an update and at zero replicas', async () => {
  for (const rest of [{ updateStatus: { state: 'updating' } }, { spec: { replicated: { replicas: 0 } } }] as const) {
    await using world = await setUpDisposable(serviceOf(BY_QUERY, rest), async () => 900)
    const before = world.replicas()
    await world.clock.advance(5 * MINUTE_MS)
    assert.equal(world.replicas(), before)
  }
})

test('nodes measure only tasks of autoscaled services, and CPU usage is a share of the limit', async () => {
  const labels = { 'swarm.autoscaler': 'true', 'swarm.autoscaler.maximum': '9' }
  const task = (id: string, serviceId: string): Draft<StoreObject> => ({
    task: { id, serviceId, nodeId: 'n1', status: { state: 'running' }, desiredState: 'running' },
  })
  const service = serviceOf(labels)
  const limited = { ...service, spec: { ...service.spec, task: { resources: { limits: { nanoCpus: 5e8 } } } } }
  await using world = await setUpDisposable(make('Service', limited), async () => 0, [
    task('a', 's'),
    task('b', 's'),
    task('c', 's'),
    task('d', 'other'),
  ])
  assert.deepEqual(world.autoscaler.measuredTasks('n1'), [])
  for (let beat = 0; beat < 12; beat++) {
    await world.clock.advance(5_000)
    const usages = world.autoscaler
      .measuredTasks('n1')
      .map(taskId => ({ taskId, atMs: beat * 5_000, cpuUs: beat * 5_000_000 * 0.45, memoryBytes: 1 }))
    world.autoscaler.usages.record(usages, world.clock.monotonicMs())
  }
  assert.deepEqual(world.autoscaler.measuredTasks('n1'), ['a', 'b', 'c'])
  assert.deepEqual(
    [world.replicas(), world.now().autoscale?.message],
    [4, 'scaled from 3 to 4: cpu at 90%, 70% wanted'],
  )
})

test("an update's replicas restart autoscaling within its bounds, 0 stops it, none keeps the number", () => {
  const before = serviceOf(BY_QUERY, { autoscale: { changedAtMs: 5, message: 'scaled from 2 to 3: …' } })
  const asked = (replicas: number | undefined): Service =>
    startScaling(
      {
        ...before,
        ...(before.spec !== undefined && {
          spec: { ...before.spec, replicated: make('ReplicatedService', { replicas }) },
        }),
      },
      before,
      77,
    )
  const results = [5, 50, 0, undefined].map(asked)
  assert.deepEqual(
    results.map(({ spec, autoscale }) => [spec?.replicated?.replicas, autoscale?.changedAtMs]),
    [
      [5, 77],
      [9, 77],
      [0, 77],
      [3, 5],
    ],
  )
  assert.equal(results[1]?.autoscale?.message, '50 replicas asked for, between 2 and 9 allowed')
  assert.equal(results[3]?.autoscale?.message, '')
  const off = serviceOf({ 'swarm.autoscaler': 'false' }, { spec: { replicated: {} } })
  assert.deepEqual(startScaling(off, before, 77).spec?.replicated, { replicas: 1 })
})

test('a service with invalid autoscaling labels is refused with the reason', () => {
  const cases: readonly (readonly [Readonly<Record<string, string>>, RegExp])[] = [
    [{ 'swarm.autoscaler.maximum': '' }, /label swarm\.autoscaler\.maximum: "" is not a number of 1 or more/],
    [{ 'swarm.cronjob.enable': 'true' }, /a schedule sets the replicas too; choose one/],
    [{}, /needs the label swarm\.autoscaler\.maximum/],
    [
      { 'swarm.autoscaler.min': '5', 'swarm.autoscaler.max': '4' },
      /swarm\.autoscaler\.max: "4" is not a number of 5 or more/,
    ],
    [{ 'swarm.autoscaler.max': '4', 'swarm.autoscaler.memory': '80' }, /memory limit or reservation: set one/],
    [
      { 'swarm.autoscaler.max': '4', 'swarm.autoscaler.query': 'up' },
      /swarm\.autoscaler\.prometheus: "" is not an address/,
    ],
    [{ ...BY_QUERY, 'swarm.autoscaler.query-target': '0' }, /query-target: "0" is not a number above 0/],
    [{ 'swarm.autoscaler.max': '4', 'swarm.autoscaler.up-cooldown': 'long' }, /"long" is not a duration/],
  ]
  for (const [labels, message] of cases)
    assert.throws(() => readAutoscaleLabels(serviceOf({ 'swarm.autoscaler': 'true', ...labels }).spec), {
      code: 'invalid-spec',
      message,
    })
  assert.equal(readAutoscaleLabels(serviceOf({ 'swarm.autoscaler': 'false' }).spec), undefined)
})

async function setUpDisposable(...args: Parameters<typeof setUp>) {
  const world = await setUp(...args)
  return { ...world, [Symbol.asyncDispose]: async () => world.autoscaler[Symbol.asyncDispose]() }
}
