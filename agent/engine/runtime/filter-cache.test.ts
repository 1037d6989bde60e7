import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { FilterCache } from './filter-cache.ts'

test('of containers that start at once with the same seccomp rules, one compiles the filter', async context => {
  const folder = mkdtempSync(join(tmpdir(), 'filters-'))
  context.after(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'seccomp.bpf')
  const cache = new FilterCache(new FakeClock())
  const seen: (string | undefined)[] = []
  const start = async (filter: string | undefined): Promise<void> => {
    seen.push(filter)
    await new Promise(setImmediate)
    if (filter === undefined) writeFileSync(path, 'compiled')
  }
  await Promise.all([1, 2, 3].map(() => cache.start({ rules: 1 }, path, start)))
  const compiled = Buffer.from('compiled').toString('base64')
  assert.deepEqual(seen, [undefined, compiled, compiled])
})

test('a start compiles the seccomp filter itself when the one that it waited for fails', async () => {
  const cache = new FilterCache(new FakeClock())
  const failing = cache.start({}, '/none', async () => {
    await new Promise(setImmediate)
    throw new Error('no such command')
  })
  const next = cache.start({}, '/none', async filter => filter)
  await assert.rejects(failing, /no such command/)
  assert.equal(await next, undefined)
})
