import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { tarOf, type TarMember } from '../../../test/support/tar-of.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { rounds } from '../../../test/support/rounds.ts'
import { ConfinedRoot } from './confined-root.ts'
import { FileTrees } from './file-trees.ts'
import { layerArguments } from './pack-arguments.ts'
import { TreePrograms } from './tree-programs.ts'
import { unpackTar } from './unpack-tar.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root to set owners and make devices'
const kernel = createLinuxKernel()
const trees = new FileTrees(kernel.mounts, new TreePrograms(MONITOR_PATH, kernel.processes))

async function inFolder(work: (folder: string) => Promise<void> | void): Promise<void> {
  const folder = mkdtempSync('/tmp/shoal-unpack-')
  try {
    await work(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** All that an archive says of the files in a directory, a line each. */
function listing(directory: string, below = ''): readonly string[] {
  const path = join(directory, below)
  const stat = lstatSync(path)
  const what = stat.isFile()
    ? `${stat.size} ${createHash('sha256').update(readFileSync(path)).digest('hex')}`
    : stat.isSymbolicLink()
      ? readlinkSync(path)
      : String(stat.rdev)
  const links = stat.isDirectory() ? '' : stat.nlink
  const line = `${below} ${stat.mode.toString(8)} ${stat.uid} ${stat.gid} ${Math.floor(stat.mtimeMs)} ${links} ${what}`
  return [
    line,
    ...(stat.isDirectory()
      ? readdirSync(path)
          .sort()
          .flatMap(name => listing(directory, join(below, name)))
      : []),
  ]
}

function unpackLayer(folder: string, tar: Buffer): { readonly status: number | null; readonly stderr: string } {
  mkdirSync(join(folder, 'layer'))
  const kept = { parts: join(folder, 'parts'), whole: join(folder, 'whole') }
  const argv = layerArguments('layer', join(folder, 'layer'), kept, 0)
  const { status, stdout, stderr } = spawnSync(MONITOR_PATH, ['--unpack', ...argv], { input: tar })
  if (status === 0)
    assert.equal(stdout.toString().split(' ')[0], createHash('sha256').update(tar).digest('hex'), stdout.toString())
  return { status, stderr: stderr.toString() }
}

/** The tar that was kept with a layer. */
function keptTar(folder: string): Buffer {
  const [parts, whole] = [join(folder, 'parts'), join(folder, 'whole')]
  if (!existsSync(parts)) return readFileSync(whole)
  return execFileSync(MONITOR_PATH, ['--join', join(folder, 'layer'), parts], { maxBuffer: 1 << 28 })
}

function fill(folder: string, random: SeededRandom, level = 0): void {
  const upTo = (max: number): number => Math.floor(random.next() * max)
  let earlier = ''
  for (const name of ['a', 'b', 'ünï', 'n'.repeat(120), 'ö'.repeat(60), 'with space\nand line']) {
    const path = join(folder, name)
    const kind = upTo(10)
    if (kind === 0) continue
    if (kind < 4 && level < 3) {
      mkdirSync(path, { mode: 0o700 + upTo(0o100) })
      fill(path, random, level + 1)
    } else if (kind === 4) symlinkSync(['b', '../a', '/etc/passwd'][upTo(3)] ?? '', path)
    else if (kind === 5 && earlier !== '') linkSync(earlier, path)
    else if (kind === 6) kernel.mounts.makeNode(path, 0o060640, { major: 259, minor: 300 })
    else {
      writeFileSync((earlier = path), Buffer.alloc(upTo(2) * upTo(70_000), name), { mode: 0o600 + upTo(0o200) })
      if (upTo(4) === 0) truncateSync(path, 300_000)
    }
    lutimesSync(path, 0, upTo(2e9))
  }
}

test('a layer is unpacked as GNU tar does it, from each of its formats, and its tar can be made again', { skip }, () =>
  inFolder(async () => {
    const formats = [
      ['gnu'],
      ['gnu', '-S'],
      ['posix'],
      ['posix', '-S'],
      ['posix', '-S', '--sparse-version=0.1'],
      ['v7'],
    ]
    for (let seed = 1; seed <= rounds(18); seed++)
      await inFolder(folder => {
        const [source, expected] = [join(folder, 'source'), join(folder, 'expected')]
        mkdirSync(source)
        mkdirSync(expected)
        fill(source, new SeededRandom(seed))
        const [format = '', ...more] = formats[seed % formats.length] ?? []
        const packed = spawnSync('tar', ['-c', `--format=${format}`, ...more, '-C', source, '.'], {
          maxBuffer: 1 << 28,
        })
        const tar = packed.stdout
        execFileSync('tar', ['-x', '-p', '--numeric-owner', '--delay-directory-restore', '-C', expected], {
          input: tar,
        })
        assert.deepEqual(unpackLayer(folder, tar), { status: 0, stderr: '' }, `seed ${seed}`)
        assert.deepEqual(listing(join(folder, 'layer')), listing(expected), `seed ${seed}, ${format}`)
        assert.ok(existsSync(join(folder, 'parts')))
        assert.ok(keptTar(folder).equals(tar), `seed ${seed}`)
      })
  }),
)

/** Names that lead through links, out of the root, and to files that are there already. */
function members(random: SeededRandom): readonly TarMember[] {
  const one = (list: readonly string[]): string => list[Math.floor(random.next() * list.length)] ?? ''
  const name = (): string => [one(['a', 'b', '/c', './d']), one(['', '/a', '/b/./c', '/../b'])].join('')
  const target = (): string => one(['a', 'b', '.', '..', '/', '../../b', '/c/b', 'nowhere', '/tmp'])
  return Array.from({ length: 6 }, () => {
    const header = { name: name(), mtime: new Date(1e12), mode: 0o755 }
    const type = one(['file', 'file', 'directory', 'directory', 'symlink', 'link', 'fifo'])
    if (type === 'file') return [header, String(random.next())]
    if (type === 'symlink') return [{ ...header, type, linkname: target() }]
    // A link to itself stays as it is for the program, as for GNU tar.
    const linked = name()
    const isOwn = join('/', linked) === join('/', header.name)
    if (type === 'link') return [{ ...header, type, linkname: isOwn ? 'large' : linked }]
    return [{ ...header, type: type as 'directory' | 'fifo' }]
  })
}

test('the program unpacks a copy as unpackTar does, and refuses what that refuses', { skip }, async () => {
  let refused = 0
  for (let seed = 1; seed <= rounds(150); seed++)
    await inFolder(async folder => {
      const tar = await tarOf([['large', Buffer.alloc(100_000)], ...members(new SeededRandom(seed))])
      const results: unknown[] = []
      for (const way of ['program', 'unpackTar']) {
        const path = join(folder, way)
        mkdirSync(join(path, 'base/a'), { recursive: true })
        await using root = await ConfinedRoot.open(path, { writable: true })
        await using directory = await root.find('/base', { follow: true })
        const options = {
          root,
          noOverwriteDirNonDir: seed % 3 === 0,
          owner: seed % 2 === 0 ? undefined : { uid: 5, gid: 6 },
        }
        const source = Readable.from([tar])
        const done =
          way === 'program'
            ? trees.unpack(source, directory, options)
            : unpackTar(source, directory, { ...options, mounts: kernel.mounts })
        const code = await done.then(
          () => '',
          (error: unknown) => (error as { readonly code: string }).code,
        )
        assert.match(code, /^(malformed-archive|file-in-the-way|path-outside|too-many-symlinks)?$/)
        // The times of directories that only were on the way are those of now.
        const lines = listing(path).map(line => line.replace(/ 1[67]\d{11} /, ' now '))
        results.push(code === '' ? lines : 'refused')
      }
      if (typeof results[0] === 'string') refused++
      assert.deepEqual(results[0], results[1], `seed ${seed}`)
    })
  assert.ok(refused > 10 && refused < 140, `${refused} refused`)
})

test('damaged archives of layers are unpacked or refused, and the kept tar is always what came', { skip }, async () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < rounds(150); round++)
    await inFolder(async folder => {
      const tar = await tarOf([...members(random), [{ name: 'x'.repeat(150), mtime: new Date(1e12) }, 'long']])
      const damaged = tar.subarray(0, random.next() < 0.2 ? Math.floor(random.next() * tar.length) : tar.length)
      for (let flips = 0; flips < round % 3; flips++) {
        const header = Math.floor((random.next() * damaged.length) / 512) * 512
        const at = header + Math.floor(random.next() * 160)
        if (at < damaged.length) damaged[at] = Math.floor(random.next() * 256)
        if (random.next() < 0.7 && header + 512 <= damaged.length) sumUp(damaged.subarray(header, header + 512))
      }
      const { status, stderr } = unpackLayer(folder, damaged)
      if (status === 0) assert.ok(keptTar(folder).equals(damaged), `round ${round}`)
      else assert.match(stderr, /^(malformed|outside) [^\n]+\n$/, `round ${round}: ${status}`)
    })
})

/** Corrects the checksum, so that the damage reaches the rest of the parser. */
function sumUp(header: Buffer): void {
  header.fill(' ', 148, 156)
  header.write(
    `${header
      .reduce((sum, byte) => sum + byte, 0)
      .toString(8)
      .padStart(6, '0')}\0 `,
    148,
  )
}

test("a layer's whiteouts become those of overlayfs, and lead nowhere else", { skip }, async () =>
  inFolder(async folder => {
    const tar = await tarOf([
      ['etc/.wh.gone', ''],
      ['etc/deep/.wh..wh..opq', ''],
      ['etc/kept', 'kept'],
      ['etc/.wh.kept', ''],
      ['etc/.wh..wh.plnk/1', 'old'],
      [{ name: 'etc/hard', type: 'link', linkname: 'etc/.wh..wh.plnk/1' }],
      ['.wh.', ''],
      ['.wh...', ''],
      [{ name: 'here', type: 'symlink', linkname: 'etc' }],
      ['here/.wh.link', ''],
    ])
    assert.deepEqual(unpackLayer(folder, tar), { status: 0, stderr: '' })
    const etc = join(folder, 'layer/etc')
    assert.deepEqual(readdirSync(etc).sort(), ['deep', 'gone', 'hard', 'kept', 'link'])
    for (const name of ['gone', 'link']) {
      const stat = lstatSync(join(etc, name))
      assert.deepEqual([stat.isCharacterDevice(), stat.rdev], [true, 0])
    }
    assert.equal(readFileSync(join(etc, 'hard'), 'utf8'), 'old')
    assert.equal(String(kernel.mounts.attribute(join(etc, 'deep'), 'trusted.overlay.opaque')), 'y')
    assert.deepEqual(readdirSync(join(folder, 'layer')).sort(), ['etc', 'here'])
    assert.ok(keptTar(folder).equals(tar))
  }),
)

test('an entry with more extended attributes than can be kept is refused', { skip }, () =>
  inFolder(folder => {
    const records = Array.from({ length: 257 }, (_, at) => `SCHILY.xattr.user.a${at}:=x`)
    writeFileSync(join(folder, 'file'), '')
    const tar = execFileSync('tar', ['-c', '--format=posix', `--pax-option=${records.join()}`, '-C', folder, 'file'])
    assert.match(unpackLayer(folder, tar).stderr, /more than 256 extended attributes/)
  }),
)
