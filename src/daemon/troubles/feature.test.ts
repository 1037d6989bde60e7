import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ShoalError } from '../../base/errors.ts'
import { json } from '../../http/server/reply.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import type { FeatureDeps } from '../feature.ts'
import { troubles } from './feature.ts'

for (const [when, failures] of [
  ['the leader refuses it', [new ShoalError('permission-denied', 'manager-not-wanted', 'demoted')]],
  ['its manager exits', [new ShoalError('unavailable', 'rpc-unavailable', 'lost')]],
] as const)
  test(`a node that is being demoted reports as a healthy worker when ${when}`, async () => {
    const left = [...failures]
    const swarm = {
      localState: 'active',
      ownManager: {} as object | undefined,
      manager: () => assert.fail(left.shift() ?? new ShoalError('unavailable', 'rpc-refused', 'gone')),
      untilManagerAnswers: async () => {
        swarm.ownManager = undefined
      },
    }
    const { routes } = troubles({
      swarm,
      agent: () => ({ state: { isConnected: true } }),
      engine: { containers: { list: async () => [] }, networks: {}, disks: { awaited: [] } },
      diskState: () => undefined,
      taskDisks: { shortages: [] },
      clock: new FakeClock(),
    } as unknown as FeatureDeps)
    const reply = await routes[0]?.handler({ signal: new AbortController().signal } as never)
    assert.deepEqual(reply, json({ Role: 'worker', Troubles: [], Omitted: 0 }))
  })
