/** The monitor's programs for trees of files, built so that undefined behaviour ends them. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { removeTree } from '../../../agent/disk/remove-tree.ts'
import { FileTrees } from '../../../agent/engine/files/file-trees.ts'
import { TreePrograms } from '../../../agent/engine/files/tree-programs.ts'
import { LayerStore } from '../../../agent/engine/image/layer-store.ts'
import { createLinuxKernel } from '../../../agent/kernel/linux/linux-kernel.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { bytesOf } from '../../support/collect.ts'
import { DEEP_TREES, makeDeepTree } from '../../support/deep-tree.ts'
import { MONITOR_PATH } from '../../support/monitor-path.ts'
import { tarOf } from '../../support/tar-of.ts'

const CFLAGS = '-std=gnu11 -fsanitize=undefined -fsanitize-undefined-trap-on-error'

test('empty archives, files and trees, and deep trees, cause no undefined behaviour', async t => {
  const root = mkdtempSync(join(tmpdir(), 'sanitized-'))
  t.after(() => removeTree(root))
  const [sources, tree] = [join(root, 'monitor'), join(root, 'tree')]
  cpSync(dirname(MONITOR_PATH), sources, { recursive: true })
  execFileSync('make', ['-s', '-B', '-C', sources, `CFLAGS=${CFLAGS}`])
  const monitor = join(sources, 'shoal-monitor')
  const kernel = createLinuxKernel()
  const trees = new FileTrees(kernel.mounts, new TreePrograms(monitor, kernel.processes))
  const layers = new LayerStore(join(root, 'layers'), kernel, new SeededRandom(1), { trees })
  await layers.open()
  const members = [
    [['empty']],
    [['full', 'x'.repeat(512)]],
    [
      ['twice', 'a'],
      ['twice', 'b'],
    ],
    [],
  ] as const
  for (const tar of [Buffer.alloc(0), ...(await Promise.all(members.map(tarOf)))]) {
    const { diffId } = await layers.add(Readable.from([tar]))
    assert.deepEqual(await bytesOf(Readable.from(layers.tar(diffId))), tar)
  }
  mkdirSync(tree)
  assert.equal(execFileSync(monitor, ['--changes', tree]).length, 0)
  for (const shape of DEEP_TREES) makeDeepTree(tree, shape)
  execFileSync(monitor, ['--remove', tree])
})
