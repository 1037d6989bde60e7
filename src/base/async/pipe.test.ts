import assert from 'node:assert/strict'
import test from 'node:test'
import { Pipe } from './pipe.ts'

test('a full pipe wakes each of several writers', async () => {
  const pipe = new Pipe<number>(1)
  const written = Promise.all([1, 2, 3, 4].map(async value => pipe.put(value))).finally(() => pipe.close())
  const read: number[] = []
  for await (const value of pipe) read.push(value)
  assert.deepEqual(read, [1, 2, 3, 4])
  assert.deepEqual(await written, [true, true, true, true])
})
