import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encode, make } from '../../api/codec/codec.ts'
import { CONTROL_RPC } from '../../api/generated/methods.ts'
import type { CreateObjectRequest, ServiceStatus } from '../../api/generated/control.ts'
import { ShoalError } from '../../base/errors.ts'
import type { RpcClient } from '../../base/rpc.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'
import { createControlBackend } from './control-client.ts'
import { Staleness } from './staleness.ts'

/** A manager that fails with each of these errors in turn, then succeeds. */
function setUp(failures: ShoalError[], answer?: (method: { readonly path: string }) => Promise<unknown>) {
  const clock = new FakeClock()
  const requestIds: (string | undefined)[] = []
  const unary = async (method: { readonly path: string }, request: CreateObjectRequest): Promise<unknown> => {
    if (answer !== undefined) return answer(method)
    requestIds.push(request.requestId)
    const failure = failures.shift()
    if (failure !== undefined) throw failure
    return { object: { config: make('Config', { id: 'c1' }) }, warnings: [] }
  }
  const manager = (): RpcClient =>
    ({
      address: 'unix:/manager',
      unary,
      stream: () => {
        throw new Error('not here')
      },
      [Symbol.asyncDispose]: async () => {},
    }) as unknown as RpcClient
  const backend = createControlBackend({
    manager,
    untilManagerAnswers: async () => {},
    staleness: new Staleness(),
    failure: () => '',
    clock,
    random: new SeededRandom(1),
  })
  return { backend, requestIds, clock }
}

const lost = (): ShoalError => new ShoalError('unavailable', 'proposal-lost', 'lost')
const spec = make('ConfigSpec', { annotations: { name: 'c' } })

test('the control client retries a write after a lost leader, with the same request id', async () => {
  const { backend, requestIds, clock } = setUp([lost(), new ShoalError('unavailable', 'rpc-unavailable', 'gone')])
  const made = backend.create('config', spec)
  await clock.advance(1000)
  const { object } = await made
  assert.equal(object.id, 'c1')
  assert.equal(requestIds.length, 3)
  assert.equal(new Set(requestIds).size, 1)
  await backend.create('config', spec)
  assert.notEqual(requestIds.at(-1), requestIds[0])
})

test('the control client reports a refusal at once, and an unknown outcome after its retries', async () => {
  const refused = setUp([new ShoalError('unavailable', 'no-leader', 'none')])
  await assert.rejects(refused.backend.create('config', spec), { code: 'no-leader' })
  assert.equal(refused.requestIds.length, 1)
  const unsettled = setUp(Array.from({ length: 10_000 }, lost))
  const rejected = assert.rejects(unsettled.backend.create('config', spec), { code: 'proposal-lost' })
  await unsettled.clock.advance(30_000)
  await rejected
  assert.ok(unsettled.requestIds.length > 10 && unsettled.requestIds.length < 1000)
})

test('the control client answers as a worker when the leader has already demoted this node', async () => {
  const demoted = new ShoalError('permission-denied', 'manager-not-wanted', 'demoted')
  for (const failures of [[demoted], [new ShoalError('unavailable', 'rpc-refused', 'gone'), demoted]])
    await assert.rejects(setUp(failures).backend.get('config', 'c'), { kind: 'unavailable', code: 'swarm-worker' })
})

test('the control client asks for task counts apart when the leader lists services without them', async () => {
  const asked: string[] = []
  const status = { serviceId: 's1', runningTasks: 1, desiredTasks: 2, completedTasks: 0, vacantNodeIds: [] }
  const listOf = async (statuses: readonly ServiceStatus[]): Promise<unknown> => {
    const { backend } = setUp([], async ({ path }) => {
      asked.push(path.slice(path.indexOf('/') + 1))
      if (path !== CONTROL_RPC.list.path) return { statuses: [status], staleMs: 0 }
      return encode('ListObjectsResponse', { objects: [{ service: make('Service', { id: 's1' }) }], statuses })
    })
    return (await backend.listWithStatuses({})).statuses
  }
  assert.deepEqual([await listOf([status]), asked.splice(0)], [[status], ['List']])
  assert.deepEqual([await listOf([]), asked], [[status], ['List', 'ListServiceStatuses']])
})

test("the control client retries once after its manager ended, then fails with Docker's message", async () => {
  for (const code of ['rpc-refused', 'rpc-not-connected', 'rpc-unavailable', 'cancelled'] as const) {
    const gone = (): ShoalError => new ShoalError(code === 'cancelled' ? 'cancelled' : 'unavailable', code, 'gone')
    const back = setUp([gone()])
    assert.equal((await back.backend.get('config', 'c1')).id, 'c1')
    const away = setUp([gone(), gone()])
    await assert.rejects(away.backend.get('config', 'c1'), {
      code: 'swarm-starting',
      message: /^This node is not a swarm manager\. Manager is being prepared/,
    })
    assert.equal(away.requestIds.length, 2)
  }
})
