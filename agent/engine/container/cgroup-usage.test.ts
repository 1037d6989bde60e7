import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { CgroupUsages } from './cgroup-usage.ts'

const FILES = {
  'cpuacct.usage': '7000\n',
  'cpu.stat': 'usage_usec 9\nuser_usec 4\nnr_periods 5\nnr_throttled 3\nthrottled_time 2000\nthrottled_usec 6\n',
  'memory.max_usage_in_bytes': '1500\n',
  'memory.peak': '2500\n',
  'memory.usage_in_bytes': '1000\n',
  'memory.current': '2000\n',
  'memory.stat':
    'anon 1\ninactive_file 10\nactive_file 20\ntotal_inactive_file 30\ntotal_active_file 40\n' +
    'workingset_refault_anon 2\nworkingset_refault_file 9\ntotal_workingset_refault_file 9\n',
}

test('cgroups of both versions give CPU time, throttling and memory without page cache, and leave no file open', t => {
  const root = mkdtempSync(join(tmpdir(), 'shoal-usage-'))
  t.after(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'a'))
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(root, 'a', name), text)
  const open = readdirSync('/proc/self/fd').length
  for (const [version, cpu, memory] of [
    [1, { cpuUs: 7, throttledUs: 2 }, [970, 930, 70, 1500]],
    [2, { cpuUs: 9, throttledUs: 6 }, [1990, 1970, 30, 2500]],
  ] as const) {
    const [memoryBytes, heldBytes, cacheBytes, highWaterBytes] = memory
    const usage = {
      ...cpu,
      periods: 5,
      throttledPeriods: 3,
      waitingUs: undefined,
      refaults: 11,
      memoryBytes,
      heldBytes,
      cacheBytes,
      highWaterBytes,
    }
    const usages = new CgroupUsages({ version, filePath: (cgroup, _, file) => join(root, cgroup, file) })
    assert.deepEqual(usages.read(['/a', '/gone']), [usage, undefined])
    assert.deepEqual(usages.read(['/a']), [usage])
    usages.read([])
  }
  assert.equal(readdirSync('/proc/self/fd').length, open)
})

test('the wait for a CPU is that of the threads, and unknown if threads that have ended did the work', t => {
  const root = mkdtempSync(join(tmpdir(), 'shoal-usage-'))
  t.after(() => rmSync(root, { recursive: true }))
  const ownWaitUs = (): number => Number(readFileSync('/proc/self/schedstat', 'utf8').split(' ')[1]) / 1000
  for (const [version, threads] of [
    [1, 'tasks'],
    [2, 'cgroup.threads'],
  ] as const) {
    const usages = new CgroupUsages({ version, filePath: (_, __, file) => join(root, file) })
    const waitAt = (cpuUs: number): number | undefined => {
      writeFileSync(join(root, 'cpu.stat'), `usage_usec ${cpuUs}\n`)
      writeFileSync(join(root, 'cpuacct.usage'), `${cpuUs * 1000}\n`)
      return usages.read(['/a'])[0]?.waitingUs
    }
    writeFileSync(join(root, threads), `${process.pid}\n`)
    const [before, measured = NaN, after] = [ownWaitUs(), waitAt(1), ownWaitUs()]
    assert.ok(before <= measured && measured <= after, `${measured} on version ${version}`)
    assert.equal(waitAt(60_000_000), undefined)
    assert.notEqual(waitAt(60_000_001), undefined)
    usages.read([])
    rmSync(join(root, threads))
  }
})
