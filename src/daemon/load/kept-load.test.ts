import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import type { KeptRange } from '../../api/dashboard/load-ranges.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { KeptLoad } from './kept-load.ts'
import { SERVICES_MAX, SLOT_BYTES } from './load-sums.ts'

const STEP_MS = 300_000
const HOUR_MS = 3_600_000

/** A host at the beginning of an hour. */
async function createHost(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'shoal-load-'))
  t.after(() => rmSync(root, { recursive: true }))
  const [clock, logger, folder] = [new FakeClock(), new MemoryLogger(), join(root, 'load')]
  await clock.advance(HOUR_MS - (clock.nowMs() % HOUR_MS))
  const host = {
    clock,
    logger,
    folder,
    kept: new KeptLoad({ folder, clock, logger }),
    crash: () => void (host.kept = new KeptLoad({ folder, clock, logger })),
    /** @param services memory of each */
    sample: async (cpus: number, services: Readonly<Record<string, number>> = {}) => {
      const tasks = Object.entries(services).map(([serviceId, memoryBytes]) => {
        return { taskId: '', serviceId, microCpus: 1e6, memoryBytes }
      })
      host.kept.add({ number: 0, microCpus: cpus * 1e6, memoryBytes: 1024, diskPermille: 500, tasks })
      // It waits for a write that has begun.
      if (clock.nowMs() % STEP_MS === 0) await host.kept[Symbol.asyncDispose]()
    },
    cpus: async (key: string, range: KeptRange) => (await host.kept.history([key], range))[key]?.cpus,
  }
  return host
}

test('means are of all samples of a step, across a restart, and a service counts as zero while it is away', async t => {
  const host = await createHost(t)
  await host.sample(1, { web: 100 })
  host.crash()
  await host.clock.advance(10_000)
  await host.sample(3)
  assert.deepEqual((await host.cpus('cluster', '24h'))?.slice(0, 2), [2, null])
  await host.clock.advance(STEP_MS)
  await host.sample(8, { web: 100 })
  assert.deepEqual((await host.cpus('service:web', '24h'))?.slice(0, 3), [1, 0.5, null])
  const { 'node:a': node, ...others } = await host.kept.history(['node:a', 'service:other'], '14d')
  assert.deepEqual([node?.cpus[0], node?.memoryBytes[0], node?.disk?.[0], node?.cpus.length], [4, 1024, 0.5, 336])
  assert.deepEqual(others, {})
})

test('nothing is written within a step, and a crash loses only that step', async t => {
  const host = await createHost(t)
  await host.clock.advance(10_000)
  for (let at = 0; at < 29; at++, await host.clock.advance(10_000)) await host.sample(1)
  assert.throws(() => readdirSync(host.folder), /ENOENT/)
  assert.deepEqual((await host.cpus('cluster', '24h'))?.slice(0, 2), [1, 1], 'a new step without a sample is no dip')
  await host.clock.advance(10_000)
  await host.sample(2)
  assert.deepEqual((await host.cpus('cluster', '24h'))?.slice(0, 2), [2, 1])
  host.crash()
  assert.deepEqual((await host.cpus('cluster', '24h'))?.slice(0, 2), [null, 1])
})

test('the files keep their size with thousands of services, and forget what is older than their range', async t => {
  const host = await createHost(t)
  const sizes = () => readdirSync(host.folder).map(name => statSync(join(host.folder, name)).size)
  await host.sample(1, Object.fromEntries(Array.from({ length: 3_000 }, (_, at) => [`s${at}`, at])))
  assert.deepEqual(sizes(), [288 * SLOT_BYTES, 336 * SLOT_BYTES])
  assert.equal((await host.cpus(`service:s${3_000 - SERVICES_MAX}`, '7d'))?.[0], 1)
  assert.equal(await host.cpus(`service:s${2_999 - SERVICES_MAX}`, '7d'), undefined)
  await host.clock.advance(335 * HOUR_MS)
  assert.equal((await host.cpus('cluster', '14d'))?.at(-1), 1)
  assert.equal(await host.cpus('cluster', '24h'), undefined)
  await host.clock.advance(HOUR_MS)
  assert.equal(await host.cpus('cluster', '14d'), undefined)
  await host.sample(5)
  assert.deepEqual((await host.cpus('cluster', '14d'))?.filter(Boolean), [5])
  assert.deepEqual(sizes(), [288 * SLOT_BYTES, 336 * SLOT_BYTES])
})

test('a torn slot is a gap, and a file of garbage is used again', async t => {
  const host = await createHost(t)
  const path = join(host.folder, 'day.ring')
  await host.sample(1)
  const bytes = readFileSync(path)
  bytes.writeFloatLE(99, ((host.clock.nowMs() / STEP_MS) % 288) * SLOT_BYTES + 16)
  writeFileSync(path, bytes)
  await host.clock.advance(STEP_MS)
  await host.sample(2)
  assert.deepEqual((await host.cpus('cluster', '24h'))?.slice(0, 2), [2, null])
  writeFileSync(path, Buffer.alloc(100_001, 0xff))
  assert.equal(await host.cpus('cluster', '24h'), undefined)
  await host.sample(3)
  assert.deepEqual((await host.cpus('cluster', '24h'))?.filter(Boolean), [3])
})

test('a disk that takes nothing is told once, and is written again when it does', async t => {
  const host = await createHost(t)
  writeFileSync(host.folder, '')
  for (let at = 0; at < 3; at++, await host.clock.advance(STEP_MS)) await host.sample(1)
  assert.equal(host.logger.lines.length, 1)
  rmSync(host.folder)
  await host.sample(2)
  assert.deepEqual((await host.cpus('cluster', '24h'))?.filter(Boolean), [2])
})
