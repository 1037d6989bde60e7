import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TaskGroup } from '../base/async/task-group.ts'
import { FakeClock } from '../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../platform/log/memory-logger.ts'
import type { DiskFigures } from '../../agent/kernel/kernel.ts'
import { DiskWatch } from './disk-watch.ts'

const LARGE: DiskFigures = {
  bsize: 2 ** 20,
  blocks: 100_000,
  bfree: 50_000,
  bavail: 50_000,
  files: 1_000_000,
  ffree: 500_000,
}

async function problemsOf(...steps: readonly Partial<DiskFigures>[]): Promise<readonly (string | undefined)[]> {
  const [clock, logger] = [new FakeClock(), new MemoryLogger()]
  let figures = LARGE
  const watch = new DiskWatch({ folders: ['/data'], clock, logger, measure: async () => figures })
  await using group = new TaskGroup(logger)
  group.run('watch', async signal => watch.run(signal))
  const problems = []
  for (const step of steps) {
    figures = { ...LARGE, ...step }
    await clock.advance(5_000)
    problems.push(watch.problem)
  }
  return problems
}

test('a disk is full below 32 MiB, and has room again from 64 MiB on', async () => {
  const full = 'no space left on the disk of /data'
  assert.deepEqual(await problemsOf({ bavail: 32 }, { bavail: 31 }, { bavail: 63 }, { bavail: 64 }), [
    undefined,
    full,
    full,
    undefined,
  ])
})

test('a disk without free inodes is full', async () => {
  assert.deepEqual(await problemsOf({ ffree: 10 }), ['no inodes left on the disk of /data'])
})

test('a small disk with room, and one without limits, are not full', async () => {
  const unlimited = { blocks: 0, bavail: 0, files: 0, ffree: 0 }
  assert.deepEqual(await problemsOf({ blocks: 8, bavail: 4 }, unlimited), [undefined, undefined])
})
