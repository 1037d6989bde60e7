import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { createTestStore } from '../store/test-store.ts'
import { TroubleCache } from './trouble-cache.ts'

test('without a leader, the copied list lacks the troubles of services that were removed since', async () => {
  const [clock, copying] = [new FakeClock(0), new AbortController()]
  const { store } = await createTestStore({ objects: [{ service: { id: 'kept' } }] })
  const troubles = ['kept', 'removed'].map(id => ({ id, subject: { type: 'service' as const, id } }))
  const cache = new TroubleCache({
    features: managerFeatures(),
    ...{ store, clock, logger: new MemoryLogger(), nodeId: 'a', managers: () => [] },
    leaderless: () => ({ ms: 60_000, reason: 'Two managers are missing.' }),
    listFromLeader: async () => make('ListTroublesResponse', { list: { troubles } }),
  })
  const copied = cache.copyFromLeader(copying.signal)
  await clock.advance(10_000)
  copying.abort()
  await assert.rejects(copied)
  assert.deepEqual(
    cache.answer().list?.troubles.map(({ id }) => id),
    ['quorum-lost/cluster', 'kept'],
  )
})
