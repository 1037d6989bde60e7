import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { RESOURCE_ALLOCATOR_RPC } from '../../src/api/generated/methods.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { AttachmentController, type AttachmentSurroundings } from './attachment-controller.ts'
import type { NetworkProgrammer } from './network-programmer.ts'
import { PlainAttachments, type ManagerCalls } from './plain-attachments.ts'

const REQUEST = { networkRef: 'ov', containerId: 'c1', address: '', names: ['one'] }
const T1 = { taskId: 't1', containerId: 'c1', networkId: 'n1' }
const never = new AbortController().signal

test('a container gets its address when its attachment task has arrived; the task ends when it leaves', async () => {
  const { attachments } = setUp()
  let isHere = false
  const acquired = attachments.acquire(REQUEST).then(answer => {
    isHere = true
    return answer
  })
  const task = attachments.untilReleased(T1, async () => false, never)
  await turns()
  assert.equal(isHere, false)
  attachments.started('t1')
  assert.deepEqual(await acquired, { networkId: 'n1', address: '10.0.1.5/24', address6: '' })
  assert.equal(attachments.isHeld('t1'), true)
  await attachments.release('c1', 'another')
  assert.equal(attachments.isHeld('t1'), true)
  await attachments.release('c1')
  await task
  assert.equal(attachments.isHeld('t1'), false)
})

test('an attachment task that does not arrive in time is an error, and is ended if it arrives later', async () => {
  const { attachments, clock } = setUp()
  const acquired = attachments.acquire(REQUEST)
  const refused = assert.rejects(acquired, {
    code: 'attachment-timeout',
    message: /^Could not attach to network ov: .* within 20 s$/,
  })
  await turns()
  await clock.advance(20_000)
  await refused
  attachments.started('t1')
  await attachments.untilReleased(T1, async () => false, never)
})

test('an attachment task stops waiting for its network when its container has given up', async () => {
  const { attachments, clock } = setUp()
  const networks = { isReady: () => false, failureOf: () => undefined } as unknown as NetworkProgrammer
  const task = make('Task', { id: 't1', spec: { attachment: { containerId: 'c1' } }, networks: [{ networkId: 'n1' }] })
  const controller = new AttachmentController(task, { networks, attachments } as AttachmentSurroundings)
  const refused = assert.rejects(attachments.acquire(REQUEST), { code: 'attachment-timeout' })
  await assert.rejects(controller.prepare(), { code: 'dependency-missing' })
  await clock.advance(20_000)
  await refused
  await controller.prepare()
})

test('a container fails at once with the reason why this host cannot create the network', async () => {
  const { attachments } = setUp()
  const refused = assert.rejects(attachments.acquire(REQUEST), {
    message: 'Could not attach to network ov: configuration network "c" does not exist',
  })
  await turns()
  attachments.refused('t1', new ShoalError('not-found', 'invalid-network', 'configuration network "c" does not exist'))
  await refused
  assert.equal(attachments.isHeld('t1'), false)
})

test('a running container keeps its attachment task over a restart of the daemon', async () => {
  const { attachments } = setUp()
  let ended = false
  const task = attachments
    .untilReleased(T1, async () => true, never)
    .then(() => {
      ended = true
    })
  await turns()
  assert.equal(ended, false)
  await attachments.release('c1')
  await task
})

test('an attachment task ends if its container has another one on the same network', async () => {
  const { attachments } = setUp()
  const acquired = attachments.acquire(REQUEST)
  await turns()
  attachments.started('t1')
  await acquired
  await attachments.untilReleased({ ...T1, taskId: 'stale' }, async () => true, never)
  assert.equal(attachments.isHeld('t1'), true)
})

test('service tasks already have an address and send no request', async () => {
  const { attachments, calls } = setUp({ labels: { 'com.docker.swarm.task.id': 't9' } })
  assert.deepEqual(await attachments.acquire({ ...REQUEST, networkRef: 'n1', address: '10.0.1.9' }), {
    networkId: 'n1',
    address: '10.0.1.9',
    address6: '',
  })
  // A host gives out the addresses of its own networks by itself.
  assert.equal((await attachments.acquire({ ...REQUEST, networkRef: 'n1', isOwn: true })).address, '')
  assert.deepEqual(calls, [])
})

test("refusals of the managers have Docker's messages", async () => {
  const closed = setUp({
    error: new ShoalError('permission-denied', 'network-not-attachable', 'network ov not manually attachable'),
  })
  const message =
    'Could not attach to network ov: rpc error: code = PermissionDenied desc = network ov not manually attachable'
  await assert.rejects(closed.attachments.acquire(REQUEST), { kind: 'permission-denied', message })
  await assert.rejects(closed.attachments.find('ov'), { message })
  const missing = setUp({ error: new ShoalError('not-found', 'object-not-found', 'network ov not found') })
  assert.equal(await missing.attachments.find('ov'), undefined)
  missing.attachments.connect(undefined)
  assert.equal(await missing.attachments.find('ov'), undefined)
  await assert.rejects(missing.attachments.acquire(REQUEST), {
    code: 'no-such-network',
    message: 'network ov not found',
  })
})

function setUp(options: { readonly error?: ShoalError; readonly labels?: Record<string, string> } = {}): {
  readonly attachments: PlainAttachments
  readonly clock: FakeClock
  readonly calls: string[]
} {
  const clock = new FakeClock()
  const calls: string[] = []
  const managers: ManagerCalls = {
    call: async (method, request) => {
      calls.push(method.path)
      if (options.error !== undefined) throw options.error
      const answer =
        method.path === RESOURCE_ALLOCATOR_RPC.attachNetwork.path
          ? { attachmentId: 't1', networkId: 'n1', address: '10.0.1.5/24' }
          : { networkId: 'n1' }
      assert.ok(method.encodeRequest(request).length > 0)
      return answer as never
    },
  }
  const attachments = new PlainAttachments({
    clock,
    logger: new MemoryLogger(),
    containers: () => ({ inspect: async () => ({ Config: { Labels: options.labels ?? {} } }) }),
  })
  attachments.connect(managers)
  return { attachments, clock, calls }
}

async function turns(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve()
}
