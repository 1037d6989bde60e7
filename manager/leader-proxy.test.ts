import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CONTROL_RPC } from '../src/api/generated/methods.ts'
import { make } from '../src/api/codec/codec.ts'
import { abortable } from '../src/base/async/abort.ts'
import { ShoalError } from '../src/base/errors.ts'
import {
  streamOf,
  unaryHandler,
  type RpcCallOptions,
  type RpcContext,
  type RpcDialer,
  type RpcMethod,
} from '../src/base/rpc.ts'
import { FakeClock } from '../src/platform/clock/fake-clock.ts'
import { LeaderGate } from './leader-gate.ts'
import { LeaderProxy } from './leader-proxy.ts'
import type { LeaderWork } from './leader-work.ts'
import { noLeader, notLeader } from './raft/not-leader.ts'

const CONTEXT: RpcContext = {
  identity: undefined,
  remoteAddress: 'local',
  isLocal: true,
  signal: new AbortController().signal,
  metadata: {},
}
const NOBODY: RpcDialer = {
  dial: () => {
    throw new ShoalError('unavailable', 'rpc-not-connected', 'connection refused')
  },
}
const SELF = { kind: 'self', work: {} as LeaderWork } as const
const FROZEN = { kind: 'other', address: '10.0.0.2:2377' } as const
/** A dialer of leaders that accept calls and never answer. */
const FROZEN_LEADERS: RpcDialer = {
  dial: address => ({
    address,
    unary: async (_method, _request, options: RpcCallOptions = {}) =>
      abortable(new Promise<never>(() => {}), options.signal),
    stream: () => {
      throw new Error('no streams in this test')
    },
    [Symbol.asyncDispose]: async () => {},
  }),
}

/** A manager that believes that it leads, with a record of its events. */
class Guarded {
  readonly events: string[] = []
  readonly clock = new FakeClock()
  readonly gate = new LeaderGate(this.clock, () => noLeader())
  readonly proxy: LeaderProxy

  constructor(confirmRead: () => Promise<void>, dialer = NOBODY) {
    this.gate.set(SELF)
    this.proxy = new LeaderProxy({
      local: { nodeId: 'n1', clusterId: 'c' },
      localAddress: '10.0.0.1',
      gate: this.gate,
      dialer,
      isRemoved: nodeId => nodeId === 'removed',
      isManager: nodeId => !nodeId.startsWith('demoted'),
      hasState: () => true,
      confirmRead: async () => {
        this.events.push('confirm')
        await confirmRead()
      },
    })
  }

  async call<Req, Res>(method: RpcMethod<Req, Res>, request: Req, answer: Res, context = CONTEXT): Promise<void> {
    const { events } = this
    const guarded = this.proxy.wrap(
      method,
      unaryHandler(async (_request: Req, { metadata }) => {
        events.push(metadata['x-shoal-stale-ms'] === undefined ? 'answer' : 'stale')
        return answer
      }),
    )
    for await (const _ of guarded(streamOf(request), context));
  }

  get(context = CONTEXT): Promise<void> {
    return this.call(CONTROL_RPC.get, { kind: 'service', ref: 'web' }, make('GetObjectResponse', {}), context)
  }
}

test('the leader confirms its leadership before it answers a read, but not before a write', async () => {
  const manager = new Guarded(async () => {})
  await manager.get()
  assert.deepEqual(manager.events, ['confirm', 'answer'])
  await manager.call(
    CONTROL_RPC.remove,
    { kind: 'service', ref: 'web', force: false },
    make('RemoveObjectResponse', {}),
  )
  assert.deepEqual(manager.events, ['confirm', 'answer', 'answer'])
})

test('the leader confirms its leadership for forwarded reads too', async () => {
  const manager = new Guarded(async () => {})
  await manager.get({
    ...CONTEXT,
    isLocal: false,
    identity: { nodeId: 'n2', role: 'manager', clusterId: 'c' },
    metadata: {
      'x-shoal-forwarded': '1',
      'x-shoal-forwarded-node-id': 'n2',
      'x-shoal-forwarded-role': 'manager',
      'x-shoal-forwarded-cluster-id': 'c',
    },
  })
  assert.deepEqual(manager.events, ['confirm', 'answer'])
})

test('a removed or demoted manager is refused, and so are the calls that it forwards', async () => {
  const manager = new Guarded(async () => {})
  const by = (nodeId: string, caller?: string): RpcContext => ({
    ...CONTEXT,
    isLocal: false,
    identity: { nodeId, role: 'manager', clusterId: 'c' },
    metadata:
      caller === undefined
        ? {}
        : {
            'x-shoal-forwarded': '1',
            'x-shoal-forwarded-node-id': caller,
            'x-shoal-forwarded-role': 'manager',
            'x-shoal-forwarded-cluster-id': 'c',
          },
  })
  for (const context of [by('removed'), by('n2', 'removed'), by('removed', 'removed')])
    await assert.rejects(manager.get(context), { code: 'node-removed' })
  for (const context of [by('demoted'), by('n2', 'demoted'), by('demoted', 'demoted')])
    await assert.rejects(manager.get(context), { code: 'manager-not-wanted' })
  // Callers through a refused manager are not refused themselves.
  for (const context of [by('removed', 'n2'), by('demoted', 'n2')])
    await assert.rejects(manager.get(context), { kind: 'unavailable', code: 'forwarder-refused' })
  assert.deepEqual(manager.events, [])
  await manager.get(by('n3', 'n2'))
  assert.deepEqual(manager.events, ['confirm', 'answer'])
})

test('a deposed leader answers reads only while no manager leads, and marks them as stale', async () => {
  const manager = new Guarded(async () => {
    throw notLeader('')
  })
  const asked = manager.get()
  await manager.clock.advance(1_000)
  assert.deepEqual(manager.events, ['confirm'])
  manager.gate.set(undefined)
  await manager.clock.advance(6_000)
  await asked
  assert.deepEqual(manager.events, ['confirm', 'stale'])
})

test('calls to a frozen leader end soon after another leads: reads are repeated, writes fail', async () => {
  const manager = new Guarded(async () => {}, FROZEN_LEADERS)
  manager.gate.set(FROZEN)
  const read = manager.get()
  const write = assert.rejects(
    manager.call(CONTROL_RPC.remove, { kind: 'service', ref: 'web', force: false }, make('RemoveObjectResponse', {})),
    { kind: 'unavailable', code: 'rpc-unavailable' },
  )
  await manager.clock.advance(10_000)
  manager.gate.set(SELF)
  await manager.clock.advance(999)
  assert.deepEqual(manager.events, [], 'it may have answered just before')
  await manager.clock.advance(1)
  await Promise.all([read, write])
  assert.deepEqual(manager.events, ['confirm', 'answer'])
})

test('a call to a leader that was replaced a moment ago ends within a second too', async () => {
  const manager = new Guarded(async () => {}, FROZEN_LEADERS)
  manager.gate.set(FROZEN)
  const read = manager.get()
  manager.gate.set(undefined)
  manager.gate.set(SELF)
  await manager.clock.advance(1_000)
  await read
  assert.deepEqual(manager.events, ['confirm', 'answer'])
})
