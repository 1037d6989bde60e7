import assert from 'node:assert/strict'
import test from 'node:test'
import { FakeClock } from '../clock/fake-clock.ts'
import { YoungGeneration } from './young-generation.ts'

test('the young generation may grow only while the process is busy or large', async () => {
  const clock = new FakeClock()
  const flags: string[] = []
  let [busy, bytes] = [0, 0]
  using _young = new YoungGeneration(
    clock,
    { busyShare: () => busy, heapBytes: () => bytes },
    flag => flags.push(flag),
    () => true,
  )
  for (busy of [0.02, 0.1, 0.9, 0.05]) await clock.advance(10_000)
  bytes = 2 ** 30
  await clock.advance(10_000)
  assert.deepEqual(
    flags,
    [1, 2, 1, 2].map(factor => `--semi-space-growth-factor=${factor}`),
  )
})

test('the young generation of a busy process stops growing when it is large for its heap', async () => {
  const clock = new FakeClock()
  const flags: string[] = []
  using _young = new YoungGeneration(
    clock,
    { busyShare: () => 1, heapBytes: () => 0 },
    flag => flags.push(flag),
    () => false,
  )
  await clock.advance(10_000)
  assert.deepEqual(flags, ['--semi-space-growth-factor=1'])
})
