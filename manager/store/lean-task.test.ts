import assert from 'node:assert/strict'
import test from 'node:test'
import { decodeStored, encode, make } from '../../src/api/codec/codec.ts'
import { leanTask } from './lean-task.ts'

test('a lean task equals the task, with the fields of a newer build', () => {
  const old = make('Task', { id: 't', serviceId: 'a', annotations: { name: 'old' }, status: {} })
  const known = encode('Task', {
    ...{ id: 't', serviceId: 'b', nodeId: 'n', networks: [{ networkId: 'net' }] },
    annotations: { name: 'new', labels: { a: 'b' } },
    status: { message: 'started', hostPorts: [{}] },
  })
  const bytes = Uint8Array.of(...known, 0xf8, 0x7f, 1)
  const task = decodeStored('Task', bytes)
  assert.deepEqual(leanTask(task, undefined, old), task)
  assert.deepEqual(Uint8Array.from(encode('Task', leanTask(task, undefined))), bytes)
})

test('lean tasks share their empty lists and labels', () => {
  const [a, b] = ['a', 'b'].map(id => leanTask(make('Task', { id, annotations: {} }), undefined))
  assert.equal(a?.networks, b?.networks)
  assert.equal(a?.annotations?.labels, b?.annotations?.labels)
})
