import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import { MONITOR_PATH } from '../../../../test/support/monitor-path.ts'
import { make } from '../../../api/codec/codec.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import { snapshotTaker } from './take-snapshot.ts'
import type { TransferDeps } from './transfer/transfer-jobs.ts'

test('a snapshot on a disk that hangs ends with an error, and is deleted when the disk answers', async t => {
  const top = mkdtempSync('/tmp/shoal-snapshot-')
  t.after(() => rmSync(top, { recursive: true }))
  mkdirSync(join(top, 'db/_data'), { recursive: true })
  const clock = new FakeClock()
  const hung = createLatch()
  const answers = createLatch()
  const deleted = createLatch()
  const engine = { containers: { list: async () => [] }, volumeIndex: { find: () => undefined } }
  const host = {
    ...{ clock, engine, kernel: createLinuxKernel(), monitorPath: MONITOR_PATH, random: new SeededRandom(0) },
    ...{ volumesFolder: top, runFolder: top, logger: { warn: () => undefined } },
  }
  const trees = {
    folderOfTrees: () => join(top, 'trees'),
    hold: () => ({ [Symbol.asyncDispose]: () => answers.opened.then(deleted.open) }),
    open: async () => {
      hung.open()
      await answers.opened
      throw new Error('input/output error')
    },
  }
  const take = snapshotTaker({ host, trees, check: async () => undefined } as unknown as TransferDeps)
  const volume = make('Volume', { id: 'v', spec: { annotations: { name: 'db' } } })
  const failed = assert.rejects(
    take([volume], { opened: Promise.resolve(), mayReadInPlace: true }, t.signal),
    /the snapshot has made no progress for 600 s/,
  )
  await hung.opened
  await clock.advance(700_000)
  await failed
  answers.open()
  await deleted.opened
})
