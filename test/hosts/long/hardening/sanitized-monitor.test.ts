/** The tests of the C once more, with a build that AddressSanitizer and UndefinedBehaviorSanitizer watch. */
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, afterEach, before, test } from 'node:test'
import { removeTree } from '../../../../agent/disk/remove-tree.ts'
import { FileTrees } from '../../../../agent/engine/files/file-trees.ts'
import { TreePrograms } from '../../../../agent/engine/files/tree-programs.ts'
import { LayerStore } from '../../../../agent/engine/image/layer-store.ts'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import { SeededRandom } from '../../../../src/platform/clock/seeded-random.ts'
import { bytesOf } from '../../../support/collect.ts'
import { DEEP_TREES, makeDeepTree } from '../../../support/deep-tree.ts'
import { tarOf } from '../../../support/tar-of.ts'

const DIST = join(import.meta.dirname, '../../../..')
const FILES = [
  ...['pack-program', 'tree-programs', 'unpack-program', 'unpack-limits', 'unpack-confinement'].map(
    name => `agent/engine/files/${name}`,
  ),
  'agent/build/copy/tree-checksum',
  'agent/engine/image/layer-limits',
  'agent/engine/image/layer-store',
  'agent/engine/registry/incoming-layer',
  'src/features/volumes/node/transfer/tree-puller',
  ...['monitor', 'engine-containers', 'engine-files', 'http-changes'].map(name => `test/hosts/end-to-end/${name}`),
]
/** AddressSanitizer needs shared libraries, which a container lacks. */
const WITHOUT_INIT = '--test-name-pattern=^(?!--init|<root>)'

const root = mkdtempSync(join(tmpdir(), 'sanitized-'))
const monitor = join(root, 'sanitized/shoal-monitor')

before(() => {
  // Compiled in: monitors get no environment. The programs leave their memory to the kernel, which is no leak.
  const text = JSON.stringify(`detect_leaks=0:exitcode=99:log_path=${join(root, 'report')}`)
  const options = join(root, 'options.c')
  writeFileSync(
    options,
    ['asan', 'ubsan'].map(name => `const char *__${name}_default_options(void) { return ${text}; }\n`).join(''),
  )
  execFileSync('make', ['-s', '-C', join(DIST, '../agent/monitor'), monitor, `MORE=${options}`])
})
afterEach(() => {
  const reports = readdirSync(root).filter(name => name.startsWith('report'))
  assert.deepEqual(
    reports.map(name => readFileSync(join(root, name), 'utf8')),
    [],
  )
})
after(() => removeTree(root))

for (const file of FILES)
  test(`${file} passes with sanitizers`, () => {
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, SHOAL_TEST_MONITOR: monitor }
    const argv = ['--test-reporter=tap', WITHOUT_INIT, join(DIST, `${file}.test.js`)]
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, { env, encoding: 'utf8' })
    assert.equal(status, 0, stdout + stderr)
    assert.match(stdout, /^# pass [1-9]/m)
  })

test('empty archives, files and trees, and deep trees, cause no undefined behaviour', async () => {
  const tree = join(root, 'tree')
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
