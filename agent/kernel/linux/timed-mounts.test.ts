import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { KernelProcesses } from '../kernel.ts'
import { TimedMounts } from './timed-mounts.ts'

type Result = Awaited<ReturnType<KernelProcesses['run']>>

test('a path is not measured again while its last process is stuck', async () => {
  const processes: ((stdout: string) => void)[] = []
  const mounts = new TimedMounts({
    run: () =>
      new Promise(resolve => processes.push(text => resolve({ code: 0, stdout: Buffer.from(text) } as Result))),
  })
  const first = mounts.measure('/share', 1_000)
  assert.equal(await mounts.measure('/share', 1_000), 'timeout')
  assert.equal(processes.length, 1)
  processes[0]?.('0 4096 100 20 15 64 3\n')
  assert.deepEqual(await first, { bsize: 4096, blocks: 100, bfree: 20, bavail: 15, files: 64, ffree: 3 })
  const second = mounts.measure('/share', 1_000)
  processes[1]?.('116\n')
  assert.equal(await second, 116)
})
