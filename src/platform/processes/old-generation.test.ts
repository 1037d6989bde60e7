import assert from 'node:assert/strict'
import test from 'node:test'
import { limitHeapGrowth } from './old-generation.ts'

test('the growth of the heap is limited while collections leave it large', () => {
  const callbacks: (() => void)[] = []
  const flags: string[] = []
  let mib = 0
  limitHeapGrowth(
    { afterFullCollection: callback => callbacks.push(callback) },
    () => mib * 2 ** 20,
    flag => flags.push(flag),
    'buffers',
    2 ** 31,
  )
  for (mib of [1, 512, 2048, 6144, 8192, 1]) callbacks.pop()?.()
  assert.deepEqual(flags, [
    '--heap-growing-percent=300',
    '--buffers',
    '--heap-growing-percent=100',
    '--heap-growing-percent=40',
    '--heap-growing-percent=0',
    '--no-buffers',
  ])
})
