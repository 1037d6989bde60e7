import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { linkSync, lutimesSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { rounds } from '../../../test/support/rounds.ts'
import { ConfinedRoot } from './confined-root.ts'
import { bytesOfName, isText, nameOf } from './file-name.ts'
import { layerSelection, packArguments, type Selection } from './pack-arguments.ts'
import { packTree } from './pack-tree.ts'

const SEEDS = rounds(20)
const skip = process.getuid?.() === 0 ? false : 'needs root to make devices'
const LATIN1 = nameOf(Buffer.from([0x66, 0xfc, 0x72]))
const NAMES = [
  'a',
  'b.txt',
  'dev',
  'proc',
  'ünï',
  LATIN1,
  'n'.repeat(120),
  'ö'.repeat(60),
  '.wh.x',
  'with space\nand line',
]
const mounts = createLinuxKernel().mounts

/** Files of all kinds, in up to three levels. */
function fill(folder: string, random: SeededRandom, level = 0): void {
  const upTo = (max: number): number => Math.floor(random.next() * max)
  let earlier: Buffer | undefined
  for (const name of NAMES) {
    if (random.next() < 0.4) continue
    const path = bytesOfName(`${folder}/${name}`)
    // Calls that only take text.
    const kind = isText(path) ? upTo(9) : 8
    if (kind < 2 && level < 2) {
      mkdirSync(path)
      if (random.next() < 0.3) mounts.setAttribute(path.toString(), 'trusted.overlay.opaque', Buffer.from('y'))
      fill(nameOf(path), random, level + 1)
    } else if (kind === 2) symlinkSync(bytesOfName(NAMES[upTo(NAMES.length)] ?? 'a'), path)
    else if (kind === 3 && earlier !== undefined) linkSync(earlier, path)
    else if (kind === 4 && name === 'a') mounts.makeNode(path.toString(), 0o020000, { major: 0, minor: 0 })
    else if (kind === 5 && name === 'b.txt') mounts.makeNode(path.toString(), 0o060640, { major: 259, minor: 300 })
    else {
      writeFileSync(path, Buffer.alloc(upTo(3) * upTo(1000) * (random.next() < 0.1 ? 1000 : 1), 65))
      earlier = path
    }
    lutimesSync(path, upTo(2) * upTo(2e9), upTo(3) === 0 ? -upTo(1000) : upTo(2e9))
  }
}

test('the program that packs directories writes the same bytes as packTree', { skip }, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const folder = mkdtempSync('/tmp/shoal-pack-')
    try {
      const random = new SeededRandom(seed)
      for (const name of ['tree', 'elsewhere']) {
        mkdirSync(join(folder, name))
        fill(join(folder, name), random)
      }
      mkdirSync(join(folder, 'tree/volume'), { recursive: true })
      const mapping = { uids: [{ container: 0, host: 0, size: 1 }], gids: [{ container: 5, host: 0, size: 10 }] }
      await using root = await ConfinedRoot.open(join(folder, 'tree'), {
        writable: false,
        mounts: [{ destination: '/volume', source: join(folder, 'elsewhere'), writable: true, ids: mapping }],
      })
      for (const selection of ['all', 'layer', 'layer-without-mount-points'] satisfies Selection[]) {
        for (const name of ['', 'copy']) {
          const start = await root.find('/', { follow: true })
          const argv = packArguments(start, { root, name, selection })
          assert.ok(argv)
          const packed = execFileSync(MONITOR_PATH, ['--pack', ...argv], { maxBuffer: 1 << 28 })
          const expected = await packTree(start, { root, mounts, name, ...layerSelection(selection, mounts) }).toArray()
          const same = packed.equals(Buffer.concat(expected as Buffer[]))
          assert.ok(same, `seed ${seed}, ${selection}, "${name}"`)
        }
      }
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  }
})
