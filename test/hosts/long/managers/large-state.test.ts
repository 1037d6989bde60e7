/** Three manager processes with a state so large that registrations are paced, and Raft goes on during a flush. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'

const BENCHMARK = join(import.meta.dirname, '../../../bench/scale-raft/main.js')
const TIMEOUT_MS = 300_000

test('50,000 tasks start on 600 simulated nodes, and a new leader takes all of them over', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [BENCHMARK, '600', '50', '1000'], {
    timeout: TIMEOUT_MS,
  })
  const [start = '', failover = ''] = stdout.split('\nfailover\n')
  assert.match(start, /50000 of 50000 tasks run, 600 nodes ready, 0 declared down/)
  assert.match(failover, /50001 of 50001 tasks run, 600 nodes ready, 0 declared down/)
})
