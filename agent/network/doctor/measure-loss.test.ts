import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import { measureLoss } from './measure-loss.ts'
import { probeDespiteLoss, type PortAnswer } from './probe-ports.ts'

/** @param paths for each address, whether its request of this number is lost */
async function measure(paths: Readonly<Record<string, (number: number) => boolean>>) {
  const [kernel, clock] = [new FakeNetworkKernel(), new FakeClock()]
  const sent = new Map<string, number>()
  for (const address of Object.keys(paths)) kernel.answering.set(address, 1450)
  kernel.isEchoLost = address => {
    const number = sent.get(address) ?? 0
    sent.set(address, number + 1)
    return paths[address]?.(number) === true
  }
  const [deps, startMs] = [{ kernel, clock, random: new SeededRandom(1) }, clock.monotonicMs()]
  let losses: ReadonlyMap<string, number> | undefined
  void measureLoss(deps, undefined, Object.keys(paths), new AbortController().signal).then(found => (losses = found))
  while (losses === undefined) await clock.advance(10)
  return { losses: Object.fromEntries(losses), tookMs: clock.monotonicMs() - startMs }
}

test('healthy paths are measured in a moment', async () => {
  const { losses, tookMs } = await measure({ a: () => false, b: () => false })
  assert.deepEqual(losses, {})
  assert.ok(tookMs < 100, `${tookMs} ms`)
})

test('a steady loss is measured, and a rare one, a short gap or a node that has left is not reported', async () => {
  const { losses } = await measure({
    steady: number => number % 4 === 0,
    rare: number => number % 50 === 0,
    gap: number => number < 20,
    left: number => number > 10,
  })
  assert.deepEqual(losses, { steady: 25 })
})

test('a port is silent only if several connections in a row are', async () => {
  const answerAfter = (...answers: PortAnswer[]): Promise<PortAnswer> =>
    probeDespiteLoss(async () => answers.shift() ?? 'silent')
  assert.equal(await answerAfter('silent', 'silent', 'silent', 'refused'), 'refused')
  assert.equal(await answerAfter(), 'silent')
})
