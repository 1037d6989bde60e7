import assert from 'node:assert/strict'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createLinuxKernel } from '../../../../../agent/kernel/linux/linux-kernel.ts'
import { changer, describeTree } from '../../../../../test/support/changing-files.ts'
import { MONITOR_PATH } from '../../../../../test/support/monitor-path.ts'
import { parseBackupSettings } from '../../../../api/swarm/volume/backup-settings.ts'
import { Restic, RESTIC_TIMEOUTS } from '../../../../daemon/restic/restic.ts'
import { SeededRandom } from '../../../../platform/clock/seeded-random.ts'
import { SystemClock } from '../../../../platform/clock/system-clock.ts'
import { serveRsync } from '../transfer/rsync.ts'
import type { TransferSource } from '../transfer/source.ts'
import { measureTree, scanVolumeFiles } from '../transfer/survey.ts'
import { TreePuller } from '../transfer/tree-puller.ts'
import { VolumeSplit } from './volume-split.ts'

const FIRST_SEED = Number(process.env['SEED'] ?? 1)
const SEEDS = Number(process.env['SEEDS'] ?? 8)
const FOLDERS = [
  '',
  'mail',
  'mail/new',
  'mail/old',
  'mail/old/2020',
  'up é',
  'up é/1',
  'up é/1/x',
  'up é/2',
  'w[1]',
  'w[1]/y',
]
/** ctimes advance with the kernel's timer tick. */
const TICK_MS = 11
const skip = process.getuid?.() === 0 ? false : 'needs root for mounts'
const signal = new AbortController().signal
const kernel = createLinuxKernel()
const host = { kernel, monitorPath: MONITOR_PATH, random: new SeededRandom(0), clock: new SystemClock() }

/** A volume, its partial copy, and a stand-in for restic that copies what it sees to `read`. */
class Scene implements Disposable {
  readonly top = fs.realpathSync(fs.mkdtempSync('/tmp/shoal-split-'))
  readonly volume = join(this.top, 'volume')
  readonly copy = join(this.top, 'copy')
  #served = 0

  constructor() {
    fs.mkdirSync(this.copy)
    for (const folder of FOLDERS) {
      fs.mkdirSync(join(this.volume, folder))
      for (let at = 0; at < 8; at++) fs.writeFileSync(join(this.volume, folder, `file${at}`), `${folder} ${at}`)
    }
    const script = `#!/bin/sh\n[ "$1" = version ] || cp -a data ${this.top}/read\n`
    fs.writeFileSync(join(this.top, 'restic'), script, { mode: 0o755 })
  }

  async stamp(): Promise<number> {
    await sleep(TICK_MS)
    fs.writeFileSync(join(this.top, 'stamp'), 'x')
    return Math.floor(fs.statSync(join(this.top, 'stamp')).ctimeMs)
  }

  /** Splits the volume around what `change` touches, which must be fewer than 50 files and folders. */
  async split(change: () => void): Promise<VolumeSplit | undefined> {
    const stampMs = await this.stamp()
    change()
    return VolumeSplit.find({ host, folder: this.volume, stampMs }, 500, signal)
  }

  async pull(part: VolumeSplit, meanwhile: () => void): Promise<void> {
    let isLive = true
    const source: Pick<TransferSource, 'survey' | 'rsync' | 'folderOf'> = {
      folderOf: () => this.volume,
      survey: async (_, query) => scanVolumeFiles(host, this.volume, query, signal),
      rsync: async (_, password) => {
        if (isLive) meanwhile()
        const settings = { folder: this.volume, password, configFolder: this.top, name: String(this.#served++) }
        return serveRsync(kernel.processes, settings)
      },
    }
    const facts = await measureTree(host, this.volume, signal)
    const options = { host, source, volumeId: 'v', facts, part, into: this.copy, onBytes: () => {}, signal }
    const puller = new TreePuller(options)
    const sinceMs = await this.stamp()
    await puller.first()
    meanwhile()
    isLive = false
    await puller.changes(sinceMs, false)
  }

  async read({ layers }: VolumeSplit): Promise<readonly string[]> {
    const mounts = layers.map(({ path, isCopy }) => [`data${path}`, (isCopy ? this.copy : this.volume) + path] as const)
    const folders = { stage: join(this.top, 'stage'), cache: join(this.top, 'cache') }
    const deps = { ...host, processes: kernel.processes, folders, program: join(this.top, 'restic') }
    const settings = parseBackupSettings('RESTIC_REPOSITORY=/none\nRESTIC_PASSWORD=x')
    const contents = { volumes: new Map(mounts.slice(0, 1)), layers: new Map(mounts.slice(1)) }
    await new Restic({ ...deps, limits: RESTIC_TIMEOUTS }, settings).run(['backup'], signal, contents)
    return describeTree(join(this.top, 'read'))
  }

  [Symbol.dispose](): void {
    fs.rmSync(this.top, { recursive: true })
  }
}

/** Changes a few busy folders all the time, and with some seeds also any other once. */
async function snapshotOnce(seed: number): Promise<'copied' | 'discarded' | 'kept'> {
  using scene = new Scene()
  const random = new SeededRandom(seed)
  const pick = (): string => join(scene.volume, FOLDERS[Math.floor(random.next() * FOLDERS.length)] ?? '')
  const busy = [pick(), pick()].map(folder => ({ folder, change: changer(join(folder, 'busy'), random) }))
  const work = (): void => {
    for (const { folder, change } of busy) {
      fs.mkdirSync(join(folder, 'busy'), { recursive: true })
      fs.writeFileSync(join(folder, 'file0'), String(random.next()))
      change(2)
    }
  }
  const stray = changer(scene.volume, random)
  const strayAt = seed % 4
  const split = await scene.split(work)
  if (split === undefined) return 'copied'
  await scene.pull(split, work)
  const frozen = describeTree(scene.volume)
  work()
  if (strayAt === 1) stray(1)
  if (strayAt === 2) stray(3)
  const read = await scene.read(split).catch((error: Error) => [error.message])
  if (await split.isIntact(signal)) {
    assert.deepEqual(read, frozen, `seed ${seed}`)
    return 'kept'
  }
  assert(strayAt === 1 || strayAt === 2, `seed ${seed}: changes on the copied side have discarded the snapshot`)
  return 'discarded'
}

test('what restic sees of a changing volume is the instant of the freeze, or is discarded', { skip }, async t => {
  const outcomes = { copied: 0, discarded: 0, kept: 0 }
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) outcomes[await snapshotOnce(seed)]++
  t.diagnostic(JSON.stringify(outcomes))
  assert(SEEDS < 8 || (outcomes.kept > 0 && outcomes.discarded > 0))
})

test('a change that is undone, and keeps size and mtime, still discards the snapshot', { skip }, async () => {
  for (const change of [
    (path: string) => fs.writeFileSync(join(path, 'file1'), fs.readFileSync(join(path, 'file1'))),
    (path: string) => [fs.renameSync(path, `${path}2`), fs.renameSync(`${path}2`, path)],
    (path: string) => fs.renameSync(path, `${path}2`),
  ]) {
    using scene = new Scene()
    const split = await scene.split(() => fs.writeFileSync(join(scene.volume, 'log'), ''))
    assert.equal(await split?.isIntact(signal), true)
    change(join(scene.volume, 'mail'))
    assert.equal(await split?.isIntact(signal), false, change.toString())
  }
})

test('a volume with a hard link between a busy folder and an idle one is copied', { skip }, async () => {
  using scene = new Scene()
  fs.linkSync(join(scene.volume, 'mail/new/file1'), join(scene.volume, 'up é/2/twin'))
  assert.equal(await scene.split(() => fs.writeFileSync(join(scene.volume, 'mail/new/letter'), '')), undefined)
})

test('a folder that has become a symbolic link is not covered', { skip }, async () => {
  using scene = new Scene()
  const split = await scene.split(() => fs.writeFileSync(join(scene.volume, 'mail/new/letter'), ''))
  assert(split !== undefined)
  await scene.pull(split, () => undefined)
  fs.rmSync(join(scene.volume, 'mail/new'), { recursive: true })
  fs.symlinkSync(join(scene.top, 'cache'), join(scene.volume, 'mail/new'))
  await assert.rejects(scene.read(split), /mail\/new is no longer a folder/)
})
