import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, before, test } from 'node:test'
import { pack, type Header } from 'tar-stream'
import { copyTarget, type PathKind } from './copy-target.ts'
import { packPath } from './pack-path.ts'
import { unpackPath } from './unpack-path.ts'

const OPTIONS = { keepsOwners: false, warn: () => undefined }
let folder: string

before(() => {
  folder = mkdtempSync(join(tmpdir(), 'copy-'))
  mkdirSync(join(folder, 'conf/below'), { recursive: true })
  writeFileSync(join(folder, 'conf/below/run'), 'text', { mode: 0o750 })
  symlinkSync('/etc/hostname', join(folder, 'conf/link'))
  utimesSync(join(folder, 'conf/below'), 1000, 1000)
})
after(() => rmSync(folder, { recursive: true }))

/** An archive with these entries. */
function archive(...headers: readonly (Partial<Header> & { readonly name: string })[]): Readable {
  const tar = pack()
  for (const header of headers) tar.entry(header, header.type === undefined ? 'text' : '')
  tar.finalize()
  return Readable.from(tar as AsyncIterable<Uint8Array>, { objectMode: false })
}

test('cp copies a folder under a new name with modes, times and links', async () => {
  await unpackPath(packPath(join(folder, 'conf'), { name: 'a', isFollowed: false }), join(folder, 'b'), OPTIONS)
  assert.equal(readFileSync(join(folder, 'b/below/run'), 'utf8'), 'text')
  assert.equal(statSync(join(folder, 'b/below/run')).mode & 0o777, 0o750)
  assert.equal(statSync(join(folder, 'b/below')).mtimeMs, 1_000_000)
  assert.equal(readlinkSync(join(folder, 'b/link')), '/etc/hostname')
})

test('cp copies links as links, unless it follows them', async () => {
  const link = join(folder, 'conf/link')
  await unpackPath(packPath(link, { name: 'x', isFollowed: false }), join(folder, 'kept'), OPTIONS)
  await unpackPath(packPath(link, { name: 'x', isFollowed: true }), join(folder, 'followed'), OPTIONS)
  assert.deepEqual(
    ['kept', 'followed'].map(name => lstatSync(join(folder, name)).isSymbolicLink()),
    [true, false],
  )
})

for (const [what, headers] of [
  ['goes up', [{ name: 'x', type: 'directory' }, { name: 'x/../../out' }]],
  [
    'follows its own link',
    [{ name: 'x', type: 'directory' }, { name: 'x/l', type: 'symlink', linkname: '..' }, { name: 'x/l/out' }],
  ],
  [
    'hard-links a file through its own link',
    [
      { name: 'x', type: 'directory' },
      { name: 'x/l', type: 'symlink', linkname: '..' },
      { name: 'x/h', type: 'link', linkname: 'x/l/conf/below/run' },
    ],
  ],
  ['replaces a folder by a file', [{ name: 'x', type: 'directory' }, { name: 'x/below' }]],
] as const)
  test(`an archive that ${what} is refused`, async () => {
    const target = join(folder, 'target')
    mkdirSync(join(target, 'below'), { recursive: true })
    await assert.rejects(unpackPath(archive(...headers), target, OPTIONS), { code: 'copy-refused' })
    assert.equal(lstatSync(join(folder, 'out'), { throwIfNoEntry: false }), undefined)
  })

const THERE: Readonly<Record<string, PathKind>> = {
  '/': 'folder',
  '/srv': 'folder',
  '/srv/': 'folder',
  '/srv/file': 'file',
}
for (const [target, name, kind, right] of [
  ['/srv', 'a', 'file', '/srv a'],
  ['/srv/', 'a', 'folder', '/srv/ a'],
  ['/srv', '.', 'folder', '/srv .'],
  ['/srv/new', 'a', 'file', '/srv new'],
  ['/srv/new', 'a', 'folder', '/srv new'],
  ['/srv/new/', 'a', 'folder', '/srv new'],
  ['/srv/file', 'a', 'file', '/srv file'],
  ['/srv/file', 'a', 'folder', undefined],
  ['/srv/new/', 'a', 'file', undefined],
  ['/none/new', 'a', 'file', undefined],
] as const)
  test(`${kind} ${name} copied to ${target} ${right === undefined ? 'is refused' : `comes to ${right}`}`, async () => {
    const copied = copyTarget(target, { name, kind }, async path => THERE[path])
    if (right === undefined) return assert.rejects(copied, { code: 'copy-refused' })
    assert.equal(Object.values(await copied).join(' '), right)
  })

test('cp never replaces a device, pipe or socket of the host', async () => {
  const pipe = join(folder, 'pipe')
  execFileSync('mkfifo', [pipe])
  await assert.rejects(unpackPath(archive({ name: 'x' }), pipe, OPTIONS), { code: 'copy-refused' })
  assert.ok(lstatSync(pipe).isFIFO())
})
