import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { bytesOf } from '../../../test/support/collect.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { paxHeader, rawTarOf } from '../../../test/support/raw-tar.ts'
import { tarOf } from '../../../test/support/tar-of.ts'
import { until } from '../../../test/support/until.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { ConfinedRoot } from './confined-root.ts'
import { FileTrees } from './file-trees.ts'
import { layerArguments } from './pack-arguments.ts'
import { TreePrograms } from './tree-programs.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root to change the root directory'
const REPOSITORY = join(import.meta.dirname, '../../../..')
const kernel = createLinuxKernel()
/** CHOWN, DAC_OVERRIDE, FOWNER, FSETID, MKNOD and SETFCAP; then SYS_ADMIN too. */
const [FOR_FILES, FOR_LAYERS] = ['000000008800001b', '000000008820001b']

function folders(t: TestContext): Readonly<Record<'folder' | 'root' | 'volume', string>> {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-confined-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [root, volume] = [join(folder, 'root'), join(folder, 'volume')]
  for (const path of [root, volume]) mkdirSync(path)
  return { folder, root, volume }
}

for (const [program, kind, capabilities] of [
  ['--unpack', 'layer', FOR_LAYERS],
  ['--unpack', 'layer-in-place', '0'.repeat(16)],
  ['--unpack-body', 'layer-of-files', FOR_FILES],
] as const)
  test(`${program} for a ${kind} is confined before it has any input`, { skip }, async t => {
    const { folder, root } = folders(t)
    const kept = { parts: join(folder, 'parts'), whole: join(folder, 'whole') }
    const child = spawn(MONITOR_PATH, [program, ...layerArguments(kind, root, kept, 0)])
    t.after(() => child.kill())
    const proc = `/proc/${child.pid}`
    const field = (name: string, of = proc): string | undefined =>
      new RegExp(`^${name}:\\s+(.*)`, 'm').exec(readFileSync(`${of}/status`, 'utf8'))?.[1]
    // The tests themselves may run under a filter.
    await until(() => Number(field('Seccomp_filters')) > Number(field('Seccomp_filters', '/proc/self')))
    assert.deepEqual(
      ['NoNewPrivs', 'CapEff', 'CapPrm'].map(name => field(name)),
      ['1', capabilities, capabilities],
    )
    const reached = ['root', 'cwd', ...readdirSync(`${proc}/fd`).map(fd => `fd/${fd}`)]
      .map(link => statSync(join(proc, link)))
      .filter(stat => stat.isDirectory())
    assert.deepEqual(new Set(reached.map(({ ino }) => ino)), new Set([statSync(root).ino]))
    child.stdin.end(program === '--unpack' ? '' : '0\r\n\r\n')
    assert.deepEqual(await once(child, 'close'), [0, null])
    assert.deepEqual(readdirSync(folder).sort(), ['parts', 'root', 'volume'])
  })

test('a confined process reaches no other folder, device, socket or process', { skip }, t => {
  const { folder, root, volume } = folders(t)
  const probe = join(folder, 'beside')
  const sources = ['test/support/confined-probe.c', 'agent/trees/confine.c', 'agent/monitor/base.c']
  execFileSync('cc', ['-o', probe, ...sources], { cwd: REPOSITORY })
  writeFileSync(join(root, 'file'), '')
  const results = (needs: number): unknown => {
    for (const name of ['new', 'null']) rmSync(join(root, name), { force: true })
    const lines = execFileSync(probe, [root, volume, String(needs)], { encoding: 'utf8' })
      .trim()
      .split('\n')
    return Object.fromEntries(lines.map(line => line.split(': ')))
  }
  const forFiles = {
    'above the root': 'ENOENT',
    'above a volume': 'ENOENT',
    'write to a read-only volume': 'EROFS',
    'make a file': 'ok',
    'read a file': 'EPERM',
    'make a device': 'ok',
    'open the device': 'EPERM',
    socket: 'EPERM',
    signal: 'EPERM',
    'signal by a descriptor': 'EPERM',
    'run a program': 'EPERM',
  }
  assert.deepEqual(results(1), forFiles)
  assert.deepEqual(results(7), { ...forFiles, 'read a file': 'ok', 'open the device': 'EACCES' })
})

test("the confined program sets other users' owners, special bits and attributes", { skip }, t => {
  const { root } = folders(t)
  // Revision 2, effective, CAP_NET_BIND_SERVICE.
  const capability = `\x01\0\0\x02\0\x04${'\0'.repeat(14)}`
  const owned = (mode: string) => ({ 100: `${mode}\0`, 108: '0000007\0', 116: '0000010\0' })
  const input = rawTarOf([
    { name: 'closed', type: '5', fields: owned('0001500') },
    paxHeader([
      ['SCHILY.xattr.security.capability', capability],
      ['SCHILY.xattr.user.note', 'kept'],
    ]),
    { name: 'closed/program', data: 'x', fields: owned('0006555') },
    { name: 'hard', type: '1', link: 'closed/program' },
  ])
  execFileSync(MONITOR_PATH, ['--unpack', ...layerArguments('layer', root, undefined, 0)], { input })
  const { mode, uid, gid, nlink, mtimeMs } = statSync(join(root, 'hard'))
  assert.deepEqual([mode, uid, gid, nlink, mtimeMs], [0o106555, 7, 8, 2, 0])
  assert.deepEqual(
    ['security.capability', 'user.note'].map(name => String(kernel.mounts.attribute(join(root, 'hard'), name))),
    [capability, 'kept'],
  )
})

test('the programs reach mounts that the daemon holds by a descriptor, such as a tmpfs', { skip }, async t => {
  const { root: path, volume } = folders(t)
  const trees = new FileTrees(kernel.mounts, new TreePrograms(MONITOR_PATH, kernel.processes))
  mkdirSync(join(path, 'data'))
  await using held = await ConfinedRoot.open(volume, { writable: true })
  const mounts = [
    { destination: '/data', source: held.place.path, writable: true },
    { destination: '/unused', source: join(volume, 'missing'), writable: true },
  ]
  await using root = await ConfinedRoot.open(path, { writable: true, mounts })
  await using directory = await root.find('/data', { follow: true })
  // More than is unpacked without the program.
  const contents = 'x'.repeat(100_000)
  const tar = Readable.from([await tarOf([['large', contents]])])
  await trees.unpack(tar, directory, { root, noOverwriteDirNonDir: false, owner: undefined })
  assert.equal(readFileSync(join(volume, 'large'), 'utf8'), contents)
  const packed = await bytesOf(trees.pack(await root.find('/', { follow: true }), { root, name: '' }))
  assert.equal(execFileSync('tar', ['-t'], { input: packed, encoding: 'utf8' }), 'data/\ndata/large\n')
})
