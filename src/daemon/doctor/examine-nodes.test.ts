import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { examineNodes } from './examine-nodes.ts'

async function examineAll(count: number, suspect?: number): Promise<{ calls: number; concurrent: number }> {
  const nodes = Array.from({ length: count }, (_, at) => at)
  let [calls, running, concurrent] = [0, 0, 0]
  const examine = async (node: number): Promise<number> => {
    calls++
    concurrent = Math.max(concurrent, ++running)
    await nextTurn()
    running--
    return node
  }
  assert.deepEqual(await examineNodes(nodes, examine, node => node === suspect), nodes)
  return { calls, concurrent }
}

test('healthy nodes are examined once, a fifth at a time', async () => {
  assert.deepEqual(await examineAll(100), { calls: 100, concurrent: 20 })
})

test('after a suspect result all nodes are examined at once', async () => {
  assert.deepEqual(await examineAll(100, 0), { calls: 120, concurrent: 100 })
  assert.deepEqual(await examineAll(100, 99), { calls: 200, concurrent: 100 })
})

test('a small cluster is never examined twice', async () => {
  assert.deepEqual(await examineAll(8, 0), { calls: 8, concurrent: 8 })
})
