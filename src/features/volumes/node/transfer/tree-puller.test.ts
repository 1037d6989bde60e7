import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createLinuxKernel } from '../../../../../agent/kernel/linux/linux-kernel.ts'
import { changer, describeTree } from '../../../../../test/support/changing-files.ts'
import { MONITOR_PATH } from '../../../../../test/support/monitor-path.ts'
import { SeededRandom } from '../../../../platform/clock/seeded-random.ts'
import { SystemClock } from '../../../../platform/clock/system-clock.ts'
import { serveRsync } from './rsync.ts'
import type { TransferSource } from './source.ts'
import { measureTree, scanVolumeFiles } from './survey.ts'
import { TreePuller, type IncrementalBase } from './tree-puller.ts'
import * as fs from 'node:fs'

/** Among its changes is a folder that becomes a hard link. */
const seed = Number(process.env['SEED'] ?? 23)
const GENERATIONS = 4
/** ctimes advance with the kernel's timer tick. */
const TICK_MS = 11
const skip = process.getuid?.() === 0 ? false : "needs root for rsync's chroot"
const signal = new AbortController().signal
const kernel = createLinuxKernel()
const host = { kernel, monitorPath: MONITOR_PATH, random: new SeededRandom(0), clock: new SystemClock() }

async function copyGenerations(top: string): Promise<void> {
  const volume = join(top, 'volume')
  fs.mkdirSync(volume)
  const change = changer(volume, new SeededRandom(seed))
  const stamp = async (): Promise<number> => {
    await sleep(TICK_MS)
    fs.writeFileSync(join(top, 'stamp'), 'x')
    return Math.floor(fs.statSync(join(top, 'stamp')).ctimeMs)
  }
  let [isLive, served] = [true, 0]
  const source: Pick<TransferSource, 'survey' | 'rsync'> = {
    survey: async (_, query) => scanVolumeFiles(host, volume, query, signal),
    rsync: async (_, password) => {
      if (isLive) change(2)
      return serveRsync(kernel.processes, { folder: volume, password, configFolder: top, name: String(served++) })
    },
  }
  const copies: IncrementalBase[] = []
  change(40)
  for (let generation = 0; generation < GENERATIONS; generation++) {
    const [spare, previous] = [copies.at(-2), copies.at(-1)]
    const into = join(top, String(generation))
    if (spare === undefined) fs.mkdirSync(into)
    else fs.renameSync(spare.folder, into)
    const basis = previous && { ...previous, spareSinceMs: spare?.sinceMs }
    const facts = await measureTree(host, volume, signal)
    const before = previous && describeTree(previous.folder)
    const puller = new TreePuller({ host, source, volumeId: 'v', facts, into, basis, onBytes: () => {}, signal })
    const firstMs = await stamp()
    isLive = true
    await puller.first()
    const sinceMs = await stamp()
    await puller.changes(firstMs, true)
    change(5)
    isLive = false
    await puller.changes(sinceMs, false)
    assert.deepEqual(describeTree(into), describeTree(volume), `seed ${seed}, copy ${generation}`)
    assert.deepEqual(previous && describeTree(previous.folder), before, `seed ${seed}, the copy before ${generation}`)
    copies.push({ folder: into, sinceMs })
    change(12)
  }
}

test('each copy equals a volume that changes between the passes, and spares the copy before it', { skip }, async () => {
  const top = fs.mkdtempSync('/tmp/shoal-puller-')
  try {
    await copyGenerations(top)
  } finally {
    fs.rmSync(top, { recursive: true })
  }
})
