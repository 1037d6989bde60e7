import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../../base/clock.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { awaitPrivateAddress } from './cluster-address.ts'

/** Waits for a host whose private address appears at that time. */
function awaitAddressAt(readyMs: number) {
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs, sleep: async (delayMs: number) => void (nowMs += delayMs) } as Clock
  const run = async (): Promise<string> => `address=192.0.2.1\n${nowMs >= readyMs ? 'address=172.16.0.2' : ''}`
  const parts = { clock, signal: new AbortController().signal, report: () => undefined }
  return awaitPrivateAddress({ hostname: 'tern', run } as Partial<SshHost> as SshHost, '172.16.0.2', parts)
}

test('a private address that comes after the first login is waited for', async () => {
  assert.deepEqual((await awaitAddressAt(30_000)).addresses, ['192.0.2.1', '172.16.0.2'])
})

test('a private address that never comes is named with a remedy', async () => {
  await assert.rejects(awaitAddressAt(Infinity), /private address 172\.16\.0\.2, but .* "shoal machine stop tern"/)
})
