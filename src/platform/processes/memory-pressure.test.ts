import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually } from '../../../test/support/until.ts'
import { V8Heap } from './buffer-collector.ts'
import { memoryPressure } from './memory-pressure.ts'

test('memory pressure makes this Node collect its whole heap', async () => {
  const notify = memoryPressure()
  assert.ok(notify)
  const heap = new V8Heap()
  let isCollected = false
  heap.afterFullCollection(() => (isCollected = true))
  notify()
  await eventually('a full collection', 30_000, async () => isCollected || undefined)
})
