import assert from 'node:assert/strict'
import { existsSync, linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync, chmodSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { DEEP_TREES, makeDeepTree } from '../../../test/support/deep-tree.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { diskUsage } from '../snapshot/disk-usage.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { rounds } from '../../../test/support/rounds.ts'
import { ConfinedRoot } from './confined-root.ts'
import { FileTrees } from './file-trees.ts'
import { overlayChanges } from './overlay-changes.ts'
import { TreePrograms } from './tree-programs.ts'

const SEEDS = rounds(40)
const skip = process.getuid?.() === 0 ? false : 'needs root to make devices'
const kernel = createLinuxKernel()
const programs = new TreePrograms(MONITOR_PATH, kernel.processes)
const NAMES = ['a', 'b', 'dev', 'etc', 'hosts', 'proc', 'größe']

function fill(folder: string, random: SeededRandom, level = 0): void {
  mkdirSync(folder, { recursive: true })
  if (level > 0 && random.next() < 0.2) kernel.mounts.setAttribute(folder, 'trusted.overlay.opaque', Buffer.from('y'))
  let earlier = ''
  for (const name of NAMES) {
    const path = join(folder, name)
    const kind = random.next()
    if (kind < 0.4) continue
    if (kind < 0.65 && level < 3) fill(path, random, level + 1)
    else if (kind < 0.7) kernel.mounts.makeNode(path, 0o020000, { major: 0, minor: 0 })
    else if (kind < 0.75) symlinkSync('/nowhere', path)
    else if (kind < 0.8 && earlier !== '') linkSync(earlier, path)
    else writeFileSync((earlier = path), 'x'.repeat(Math.floor(random.next() * 50)))
    if (random.next() < 0.2 && existsSync(path)) chmodSync(path, 0o700)
  }
}

test(
  'the programs for trees find what the daemon finds, and remove all of a tree and nothing else',
  { skip },
  async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const folder = mkdtempSync('/tmp/shoal-tree-')
      try {
        const random = new SeededRandom(seed)
        const [upper = '', ...layers] = ['upper', 'low', 'middle', 'top'].map(name => join(folder, name))
        for (const path of [upper, ...layers]) fill(path, random)
        await using root = await ConfinedRoot.open(upper, { writable: false })
        const expected = await overlayChanges(root, layers, kernel.mounts)
        const trees = new FileTrees(kernel.mounts, programs, 0)
        assert.deepEqual(await trees.changes(root, layers), expected, `seed ${seed}`)
        assert.equal(await trees.usage(folder), await diskUsage(folder), `seed ${seed}`)
        await trees.remove(upper)
        assert.equal(existsSync(upper), false)
        assert.ok(existsSync(layers[0] ?? ''))
        await trees.remove(upper)
      } finally {
        rmSync(folder, { recursive: true, force: true })
      }
    }
  },
)

test('a tree of any depth and path length is removed, with few descriptors', { skip }, async () => {
  const limited = new TreePrograms(MONITOR_PATH, {
    run: kernel.processes.run.bind(kernel.processes),
    filter: argv => kernel.processes.filter(['prlimit', '--nofile=16', ...argv]),
  })
  for (const shape of DEEP_TREES) {
    const folder = mkdtempSync('/tmp/shoal-deep-')
    makeDeepTree(folder, shape)
    await new FileTrees(kernel.mounts, limited).remove(folder)
    assert.equal(existsSync(folder), false)
  }
})
