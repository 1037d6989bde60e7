import assert from 'node:assert/strict'
import { chmodSync, chownSync, linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import { FileTrees } from '../../engine/files/file-trees.ts'
import { TreePrograms } from '../../engine/files/tree-programs.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { rounds } from '../../../test/support/rounds.ts'
import { TreeChecksum } from './tree-checksum.ts'

const SEEDS = rounds(30)
const NAMES = ['a', 'a b', 'a-b', 'a\nb', ' ', 'größe', 'latin\udce9', 'n'.repeat(255)]
const SIZES = [0, 1, 63, 64, 5000, 2 ** 18, 2 ** 18 + 1]
const skip = process.getuid?.() === 0 ? false : 'needs root to make devices'
const { mounts, processes } = createLinuxKernel()
const trees = new FileTrees(mounts, new TreePrograms(MONITOR_PATH, processes), 0)

/** @param files the regular ones so far, for hard links */
function fill(folder: string, random: SeededRandom, files: (string | Buffer)[] = [], level = 0): void {
  for (const name of NAMES) {
    const [path, kind] = [pathOf(`${folder}/${name}`), random.next()]
    const earlier = files[Math.floor(random.next() * files.length)]
    if (kind < 0.2) continue
    if (kind < 0.25) symlinkSync('a', path)
    else if (kind < 0.3 && typeof path === 'string') mounts.makeNode(path, 0o010644, { major: 0, minor: 0 })
    else if (kind < 0.35 && earlier !== undefined) linkSync(earlier, path)
    else {
      if (kind < 0.6 && level < 3 && typeof path === 'string') {
        mkdirSync(path)
        fill(`${folder}/${name}`, random, files, level + 1)
      } else {
        writeFileSync(path, Buffer.alloc(SIZES[Math.floor(random.next() * SIZES.length)] ?? 0, `${kind}`))
        files.push(path)
      }
      if (random.next() < 0.2) chownSync(path, 4_000_000_000, 7)
      if (random.next() < 0.2) chmodSync(path, 0o4711)
      if (random.next() < 0.1 && typeof path === 'string') mounts.setAttribute(path, 'user.note', Buffer.from('x'))
    }
  }
}

async function assertSameChecksum(make: (folder: string) => void, what: string): Promise<void> {
  const folder = mkdtempSync('/tmp/shoal-checksum-')
  try {
    make(folder)
    const [read, listed] = [new TreeChecksum({ mounts }), new TreeChecksum({ mounts, trees })]
    for (const checksum of [read, listed]) await checksum.add(folder, '')
    assert.deepEqual([listed.digest(), listed.fitsTar], [read.digest(), read.fitsTar], what)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test('a tree has the same checksum whether the daemon or shoal-monitor reads it', { skip }, async () => {
  for (let seed = 1; seed <= SEEDS; seed++)
    await assertSameChecksum(folder => fill(folder, new SeededRandom(seed)), `seed ${seed}`)
})

test('so has a tree that is deeper than the program descends, or longer than one read of its output', async () => {
  await assertSameChecksum(folder => {
    const deep = `${folder}${'/d'.repeat(120)}`
    mkdirSync(deep, { recursive: true })
    for (let at = 0; at < 2000; at++) writeFileSync(`${at === 0 ? deep : folder}/größe${at}`, `${at}`)
  }, 'deep and wide')
})
