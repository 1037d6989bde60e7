import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomInt } from '../../../src/base/random.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import { probePaths, type ProbeResult } from './probe-paths.ts'

/** @param answering address -> the longest packet that passes */
async function probe(
  answering: Readonly<Record<string, number>>,
  lossPercent = 0,
): Promise<{ readonly tookMs: number } & ProbeResult> {
  const [kernel, clock] = [new FakeNetworkKernel(), new FakeClock()]
  for (const [address, bytes] of Object.entries(answering)) kernel.answering.set(address, bytes)
  const dice = new SeededRandom(2)
  kernel.isEchoLost = () => randomInt(dice, 100) < lossPercent
  const startMs = clock.monotonicMs()
  let probed: ProbeResult | undefined
  const probing = probePaths(
    { kernel, clock, random: new SeededRandom(1) },
    undefined,
    { addresses: Object.keys(answering), fullBytes: 1450 },
    new AbortController().signal,
  ).then(result => {
    probed = result
  })
  while (probed === undefined) await clock.advance(10)
  await probing
  return { ...probed, tookMs: clock.monotonicMs() - startMs }
}

test('the path probe ends at once when all addresses answer', async () => {
  const { lost, tookMs } = await probe({ '10.0.0.1': 1450, '10.0.0.2': 1450 })
  assert.deepEqual(lost, [])
  assert.ok(tookMs < 100, `${tookMs} ms`)
})

test('the path probe reports silent addresses and small MTUs within three seconds', async () => {
  const { lost, tookMs } = await probe({ '10.0.0.1': 1450, '10.0.0.2': 0, '10.0.0.3': 1240 })
  assert.deepEqual(lost, [
    { Address: '10.0.0.2', Kind: 'all' },
    { Address: '10.0.0.3', Kind: 'large', PassedBytes: 1230, WantedBytes: 1450 },
  ])
  assert.ok(tookMs < 3000, `${tookMs} ms`)
})

test('paths that lose two packets in five look neither blocked nor narrow', async () => {
  const answering = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`10.0.0.${at + 1}`, 1450]))
  assert.deepEqual((await probe(answering, 40)).lost, [])
})
