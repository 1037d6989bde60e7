import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { CgroupUsages } from './cgroup-usage.ts'

const FILES = {
  'cpuacct.usage': '7000\n',
  'cpu.stat': 'usage_usec 9\nuser_usec 4\nnr_periods 5\nnr_throttled 3\nthrottled_time 2000\nthrottled_usec 6\n',
  'cpu.pressure': 'some avg10=0.00 avg60=0.00 avg300=0.00 total=8\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=1\n',
  'memory.max_usage_in_bytes': '1500\n',
  'memory.peak': '2500\n',
  'memory.usage_in_bytes': '1000\n',
  'memory.current': '2000\n',
  'memory.stat': 'anon 1\ninactive_file 10\nactive_file 20\ntotal_inactive_file 30\ntotal_active_file 40\n',
}

test('cgroups of both versions give CPU time, throttling and memory without page cache, and leave no file open', t => {
  const root = mkdtempSync(join(tmpdir(), 'shoal-usage-'))
  t.after(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'a'))
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(root, 'a', name), text)
  const open = readdirSync('/proc/self/fd').length
  for (const [version, cpu, memory] of [
    [1, { cpuUs: 7, throttledUs: 2, waitingUs: undefined }, [970, 930, 70, 1500]],
    [2, { cpuUs: 9, throttledUs: 6, waitingUs: 8 }, [1990, 1970, 30, 2500]],
  ] as const) {
    const [memoryBytes, heldBytes, cacheBytes, highWaterBytes] = memory
    const usage = { ...cpu, periods: 5, throttledPeriods: 3, memoryBytes, heldBytes, cacheBytes, highWaterBytes }
    const usages = new CgroupUsages({ version, filePath: (cgroup, _, file) => join(root, cgroup, file) })
    assert.deepEqual(usages.read(['/a', '/gone']), [usage, undefined])
    assert.deepEqual(usages.read(['/a']), [usage])
    usages.read([])
  }
  assert.equal(readdirSync('/proc/self/fd').length, open)
})
