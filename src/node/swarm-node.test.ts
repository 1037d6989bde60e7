import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../platform/log/memory-logger.ts'
import type { SwarmNodeParts } from './swarm-node-parts.ts'
import { SwarmNode } from './swarm-node.ts'

test('a node without a manager does not wait for one to answer', async () => {
  const clock = new FakeClock()
  const node = new SwarmNode({ dataFolder: '/unused', clock, logger: new MemoryLogger() } as unknown as SwarmNodeParts)
  const startMs = clock.monotonicMs()
  const waited = node.untilManagerAnswers().then(() => clock.monotonicMs() - startMs)
  await clock.advance(10_000)
  assert.equal(await waited, 0)
})
