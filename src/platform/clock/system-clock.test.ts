import assert from 'node:assert/strict'
import test from 'node:test'
import { SystemClock } from './system-clock.ts'

test("a delay beyond Node's limit does not end at once", async () => {
  const [clock, monthMs] = [new SystemClock(), 720 * 3_600_000]
  const timer = clock.after(monthMs, () => assert.fail('the timer has fired'))
  await assert.rejects(clock.sleep(monthMs, AbortSignal.timeout(50)), { name: 'TimeoutError' })
  timer.cancel()
})
