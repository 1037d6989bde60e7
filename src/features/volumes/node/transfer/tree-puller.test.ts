import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createLinuxKernel } from '../../../../../agent/kernel/linux/linux-kernel.ts'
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
const NAMES = ['a', 'b', '#c', 'd *', 'é\n']
/** ctimes advance with the kernel's timer tick. */
const TICK_MS = 11
const skip = process.getuid?.() === 0 ? false : "needs root for rsync's chroot"
const signal = new AbortController().signal
const kernel = createLinuxKernel()
const host = { kernel, monitorPath: MONITOR_PATH, random: new SeededRandom(0), clock: new SystemClock() }

function pathsIn(folder: string): string[] {
  return fs.readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name)
    return [path, ...(entry.isDirectory() ? pathsIn(path) : [])]
  })
}

/** A line for each entry. Hard links show as the first name of their inode. */
function describe(tree: string): readonly string[] {
  const firstNames = new Map<bigint, string>()
  const attributes = execFileSync('getfattr', ['-R', '-P', '-h', '-d', '.'], { cwd: tree, encoding: 'utf8' })
  const entries = [tree, ...pathsIn(tree).sort()].map(path => {
    const stats = fs.lstatSync(path, { bigint: true })
    if (!firstNames.has(stats.ino)) firstNames.set(stats.ino, path.slice(tree.length))
    const text = stats.isFile() ? fs.readFileSync(path, 'utf8') : stats.isSymbolicLink() ? fs.readlinkSync(path) : ''
    return [path.slice(tree.length), stats.mode, stats.uid, stats.mtimeNs, firstNames.get(stats.ino), text].join(' ')
  })
  return [...entries, ...attributes.split('\n\n').sort()]
}

/** Does what services do to their files, and what defeats a comparison by size and mtime. */
function changer(tree: string, random: SeededRandom): (count: number) => void {
  let serial = 1_000
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)] as T
  const write = (path: string, mtime = ++serial): void => {
    fs.writeFileSync(path, String(++serial))
    fs.utimesSync(path, mtime, mtime)
  }
  return count => {
    for (let step = 0; step < count; step++) {
      const all = pathsIn(tree).sort()
      const folders = [tree, ...all.filter(path => fs.lstatSync(path).isDirectory())]
      const files = all.filter(path => fs.lstatSync(path).isFile())
      const [any, file, fresh] = [
        pick<string | undefined>(all),
        pick<string | undefined>(files),
        join(pick(folders), pick(NAMES)),
      ]
      const create = (make: () => void) => (): void => {
        if (file?.startsWith(fresh) === true || any?.startsWith(fresh) === true) return
        fs.rmSync(fresh, { recursive: true, force: true })
        make()
      }
      const creations = [create(() => write(fresh)), create(() => fs.mkdirSync(fresh))]
      if (any === undefined || file === undefined) pick(creations)()
      else
        pick([
          ...creations,
          ...creations,
          create(() => fs.linkSync(file, fresh)),
          create(() => fs.symlinkSync(`/nowhere/${++serial}`, fresh)),
          create(() => fresh.startsWith(any) || fs.renameSync(any, fresh)),
          () => write(file),
          () => write(file, fs.statSync(file).mtimeMs / 1000),
          () => fs.rmSync(file),
          () => fs.lchownSync(pick([tree, any]), ++serial, 0),
          () => kernel.mounts.setAttribute(pick([file, ...folders]), 'user.note', Buffer.from(String(++serial))),
        ])()
    }
  }
}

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
    const before = previous && describe(previous.folder)
    const puller = new TreePuller({ host, source, volumeId: 'v', facts, into, basis, onBytes: () => {}, signal })
    const firstMs = await stamp()
    isLive = true
    await puller.first()
    const sinceMs = await stamp()
    await puller.changes(firstMs, true)
    change(5)
    isLive = false
    await puller.changes(sinceMs, false)
    assert.deepEqual(describe(into), describe(volume), `seed ${seed}, copy ${generation}`)
    assert.deepEqual(previous && describe(previous.folder), before, `seed ${seed}, the copy before ${generation}`)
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
