import assert from 'node:assert/strict'
import test from 'node:test'
import type { SwarmSpec } from '../api/engine/engine-json.ts'
import type { ApiClient } from '../client/api-client.ts'
import { FakeClock } from '../platform/clock/fake-clock.ts'
import { withLongHeartbeat } from './upgrade-heartbeat.ts'

/** Runs an upgrade that fails after its manager has stopped. @returns the error's message, and the cluster's spec */
async function failUpgrade({ hasOtherManager = true, isInterrupted = false }): Promise<readonly [string, SwarmSpec]> {
  let spec: SwarmSpec = { Dispatcher: { HeartbeatPeriod: 5e9 }, Labels: {} }
  const connect = () => ({
    get: async () => ({ Spec: spec }),
    post: async (_path: string, changed: SwarmSpec) => void (spec = changed),
  })
  const refuse = (): Promise<never> => Promise.reject(new Error('no manager answers'))
  const other = { api: () => connect() as unknown as ApiClient, [Symbol.asyncDispose]: async () => {} }
  const [api, clock, interrupt] = [other.api(), new FakeClock(), new AbortController()]
  const reconnect = hasOtherManager ? async () => other : refuse
  const outcome = withLongHeartbeat(api, reconnect, { clock, signal: interrupt.signal }, async () => {
    assert.equal(spec.Dispatcher?.HeartbeatPeriod, 30e9)
    Object.assign(api, { get: refuse, post: refuse })
    if (isInterrupted) interrupt.abort()
    throw new Error('tern: the package is damaged')
  }).then(() => '', String)
  await clock.advance(120_000)
  return [await outcome, spec]
}

test('a failed upgrade restores the heartbeat period through a manager that still answers', async () => {
  assert.deepEqual(await failUpgrade({}), [
    'Error: tern: the package is damaged',
    { Dispatcher: { HeartbeatPeriod: 5e9 }, Labels: {} },
  ])
})

test('a failed upgrade that cannot restore the heartbeat period says so', async () => {
  for (const circumstance of [{ hasOtherManager: false }, { isInterrupted: true }])
    assert.match((await failUpgrade(circumstance))[0], /damaged\nThe heartbeat period is still lengthened/)
})
