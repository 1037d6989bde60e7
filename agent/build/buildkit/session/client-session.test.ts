import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { FakeClock } from '../../../../src/platform/clock/fake-clock.ts'
import { watchClient, type BuildClient } from './client-session.ts'

class AskedClient implements Disposable {
  isOpen = true
  asked = 0
  readonly #answer: (signal: AbortSignal) => Promise<unknown>

  constructor(answer: (signal: AbortSignal) => Promise<unknown>) {
    this.#answer = answer
  }
  unary = (async (_method: unknown, _request: unknown, { signal }: { signal: AbortSignal }) => {
    this.asked++
    return this.#answer(signal)
  }) as unknown as BuildClient['unary']
  stream = (() => {
    throw new Error('no streams')
  }) as unknown as BuildClient['stream']
  batches = this.stream as unknown as BuildClient['batches']
  onClose = (): void => undefined;
  [Symbol.dispose](): void {
    this.isOpen = false
  }
}

async function after(minutes: number, client: AskedClient): Promise<void> {
  const clock = new FakeClock()
  watchClient(client, clock).catch(() => undefined)
  for (let second = 0; second < minutes * 60; second++) {
    await clock.advance(1000)
    for (let turn = 0; turn < 5; turn++) await setImmediate()
  }
}

test('a client that answers no health checks loses its session; any answer keeps it', async () => {
  const silent = new AskedClient(
    signal => new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('too late')))),
  )
  await after(1, silent)
  assert.deepEqual([silent.isOpen, silent.asked], [false, 2])
  const old = new AskedClient(() => Promise.reject(new Error('unknown method')))
  await after(1, old)
  assert.equal(old.isOpen, true)
  assert.ok(old.asked > 5)
})
