import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decode, encode, make } from './codec.ts'
import { decodeObjects } from './decode-objects.ts'

test('a long list is decoded over several turns, with the same result as at once', async () => {
  const objects = Array.from({ length: 250 }, (_, i) => ({ task: make('Task', { id: `t${i}`, slot: i }) }))
  const statuses = [{ serviceId: 's1', runningTasks: 1, desiredTasks: 2, completedTasks: 0, vacantNodeIds: [] }]
  const bytes = encode('ListObjectsResponse', { objects, staleMs: 2 ** 40, statuses })
  let turns = 0
  const read = await decodeObjects(bytes, async () => {
    turns++
  })
  assert.deepEqual(read, decode('ListObjectsResponse', bytes))
  assert.equal(turns, 2)
  assert.deepEqual(await decodeObjects(new Uint8Array(), async () => {}), {
    objects: [],
    staleMs: 0,
    statuses: [],
  })
})
