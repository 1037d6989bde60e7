import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { CgroupUsages } from './cgroup-usage.ts'

const FILES = {
  'cpuacct.usage': '7000\n',
  'cpu.stat': 'usage_usec 9\nuser_usec 4\n',
  'memory.usage_in_bytes': '1000\n',
  'memory.current': '2000\n',
  'memory.stat': 'anon 1\ninactive_file 10\ntotal_inactive_file 30\n',
}

test('cgroups of both versions give CPU time and memory without inactive page cache, and leave no file open', t => {
  const root = mkdtempSync(join(tmpdir(), 'shoal-usage-'))
  t.after(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'a'))
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(root, 'a', name), text)
  const open = readdirSync('/proc/self/fd').length
  for (const [version, usage] of [
    [1, { cpuUs: 7, memoryBytes: 970 }],
    [2, { cpuUs: 9, memoryBytes: 1990 }],
  ] as const) {
    const usages = new CgroupUsages({ version, filePath: (cgroup, _, file) => join(root, cgroup, file) })
    assert.deepEqual(usages.read(['/a', '/gone']), [usage, undefined])
    assert.deepEqual(usages.read(['/a']), [usage])
    usages.read([])
  }
  assert.equal(readdirSync('/proc/self/fd').length, open)
})
