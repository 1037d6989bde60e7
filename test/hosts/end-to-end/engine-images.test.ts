import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, before, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { bytesOf } from '../../support/collect.ts'
import { tarOf } from '../../support/tar-of.ts'
import { eventually } from '../../support/until.ts'
import {
  busyboxTar,
  canRunContainers,
  createEngineFixture,
  logsOf,
  request,
  run,
  type EngineFixture,
} from './engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
let fixture: EngineFixture

before(async () => {
  if (skip === false) fixture = await createEngineFixture()
})
after(async () => {
  if (skip === false) await fixture[Symbol.asyncDispose]()
})

async function load(bytes: Buffer): Promise<readonly unknown[]> {
  const lines: unknown[] = []
  for await (const line of fixture.engine.images.load(Readable.from([bytes]), { quiet: true })) lines.push(line)
  return lines
}

/** What is on disk of layers and images. */
function disk(): readonly string[] {
  const layers = join(fixture.root, 'data/layers')
  return [
    ...readdirSync(layers),
    ...readdirSync(join(layers, 'blobs')),
    ...readdirSync(join(layers, 'tmp')),
    ...readdirSync(join(fixture.root, 'data/images/configs')),
  ]
}

test('save and load give back the same image, and the layer is kept once', { skip }, async () => {
  const { images } = fixture.engine
  const { Id: id } = await images.inspect('busybox')
  const saved = await bytesOf(await images.save(['busybox:latest']))
  await images.tag('busybox', 'copy', 'v1')
  assert.deepEqual(await images.remove('copy:v1', { force: false, prune: true }), [{ Untagged: 'copy:v1' }])
  const removed = await images.remove('busybox', { force: false, prune: true })
  assert.deepEqual(
    removed.map(entry => Object.keys(entry)[0]),
    ['Untagged', 'Deleted', 'Deleted'],
  )
  assert.deepEqual(
    disk().filter(name => name !== 'blobs' && name !== 'tmp'),
    [],
  )
  assert.deepEqual(await load(saved), [{ stream: 'Loaded image: busybox:latest\n' }])
  assert.equal((await images.inspect('busybox')).Id, id)
})

test('an image with a large layer loads on a host that already has it', { skip }, async () => {
  const { images } = fixture.engine
  const layer = await tarOf([['file', Buffer.alloc(20 << 20, 'x')]])
  const { id } = await images.import(Readable.from([layer]), { repository: 'large', changes: [] })
  const lines: unknown[] = []
  for await (const line of images.load(await images.save(['large']), { quiet: true })) lines.push(line)
  assert.deepEqual(lines, [{ stream: 'Loaded image: large:latest\n' }])
  await images.remove(id, { force: true, prune: true })
})

test('import keeps a compressed layer as it is', { skip }, async () => {
  const { images } = fixture.engine
  const tar = await bytesOf(busyboxTar())
  const { id } = await images.import(Readable.from([gzipSync(tar)]), {
    repository: 'zipped',
    changes: ['CMD ["echo", "zipped"]'],
  })
  const { id: container, exit } = await run(fixture.engine, { ...request([]), config: { Image: 'zipped' } })
  assert.equal(await exit, 0)
  assert.equal(await logsOf(fixture.engine, container), 'zipped\n')
  await fixture.engine.containers.remove(container)
  await images.remove(id, { force: true, prune: true })
})

test('docker load reads archives of gzip, bzip2, xz and zstd', { skip }, async () => {
  const saved = await bytesOf(await fixture.engine.images.save(['busybox:latest']))
  for (const [tool = '', ...flags] of [['gzip'], ['bzip2'], ['xz', '-0'], ['zstd', '-q']]) {
    const packed = execFileSync(tool, ['-c', ...flags], { input: saved, maxBuffer: 1 << 26 })
    assert.ok(packed.length < saved.length, tool)
    assert.deepEqual(await load(packed), [{ stream: 'Loaded image: busybox:latest\n' }], tool)
    await assert.rejects(load(packed.subarray(0, 5000)), { kind: 'invalid-argument' }, tool)
  }
})

test('import and load refuse a tar member with an enormous name at once', { skip }, async () => {
  let sent = 0
  const tar = async function* (): AsyncIterable<Buffer> {
    const header = await tarOf(['x'].map(name => [name]))
    header.write('00200000000\0', 124)
    header.write('L', 156)
    header.fill(' ', 148, 156)
    const sum = header.subarray(0, 512).reduce((total, byte) => total + byte, 0)
    header.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148)
    yield header.subarray(0, 512)
    for (; sent < 256; sent++) yield Buffer.alloc(1 << 20, 'n')
  }
  const expected = { code: 'malformed-image', message: /header/i }
  await assert.rejects(fixture.engine.images.import(Readable.from(tar()), { changes: [] }), expected)
  sent = 0
  const loading = async (): Promise<void> => {
    for await (const _ of fixture.engine.images.load(Readable.from(tar()), { quiet: true }));
  }
  await assert.rejects(loading(), expected)
})

test('an import of no bytes is an image without files, and survives save and load', { skip }, async () => {
  const { images } = fixture.engine
  const { id } = await images.import(Readable.from([]), { repository: 'nothing', changes: [] })
  const saved = await bytesOf(await images.save(['nothing']))
  await images.remove('nothing', { force: false, prune: true })
  await load(saved)
  const { Id, RootFS, Size } = await images.inspect('nothing')
  const empty = `sha256:${createHash('sha256').digest('hex')}`
  assert.deepEqual([Id, RootFS?.Layers, Size], [id, [empty], 0])
  await images.remove('nothing', { force: false, prune: true })
})

test('an image that is removed by force stays for containers that mount it', { skip }, async () => {
  const { containers, images } = fixture.engine
  const before = disk().length
  const tar = await tarOf([['foo', 'bar']])
  await images.import(Readable.from([tar]), { repository: 'mounted', changes: [] })
  const create = request(['cat', '/image/foo'], {
    hostConfig: { NetworkMode: 'none', Mounts: [{ Type: 'image', Source: 'mounted', Target: '/image' }] },
  })
  const { id, exit } = await run(fixture.engine, create)
  assert.equal(await exit, 0)
  await assert.rejects(images.remove('mounted', { force: false, prune: true }), { code: 'image-in-use' })
  await images.remove('mounted', { force: true, prune: true })
  const { result } = await containers.wait(id, 'next-exit')
  await containers.start(id)
  assert.equal((await result).StatusCode, 0)
  assert.equal(await logsOf(fixture.engine, id), 'barbar')
  await containers.remove(id)
  await eventually('its layer is gone', 10_000, async () => Promise.resolve(disk().length === before || undefined))
})

test('a prune stops when its client disconnects', { skip }, async () => {
  const { containers, images, volumes } = fixture.engine
  const { id: dangling } = await images.import(busyboxTar(), { changes: ['LABEL dangling=1'] })
  const { Id: stopped } = await containers.create(request(['true']))
  await volumes.create({ Name: 'unused' })
  const left = AbortSignal.abort()
  assert.deepEqual((await containers.prune({}, left)).ContainersDeleted, [])
  assert.deepEqual((await images.prune({}, left)).ImagesDeleted, [])
  assert.deepEqual((await volumes.prune({ all: ['1'] }, left)).VolumesDeleted, [])
  assert.deepEqual((await containers.prune({})).ContainersDeleted, [stopped])
  assert.ok((await images.prune({})).ImagesDeleted.some(({ Deleted: id }) => id === dangling))
  assert.deepEqual((await volumes.prune({ all: ['1'] })).VolumesDeleted, ['unused'])
})

test('load and import refuse damaged archives and leave nothing behind', { skip }, async () => {
  const before = disk()
  const saved = await bytesOf(await fixture.engine.images.save(['busybox:latest']))
  const wrongDigest = Buffer.from(saved)
  wrongDigest[1_000_000] = (wrongDigest[1_000_000] ?? 0) ^ 0xff
  const damaged = [
    Buffer.from('garbage'.repeat(1000)),
    Buffer.alloc(0),
    saved.subarray(0, 900_000),
    gzipSync(saved).subarray(0, 5000),
    await tarOf([['manifest.json', '{"not": "a list"}']]),
    await tarOf([['manifest.json', '[{"Config":"../x","Layers":[]}]']]),
  ]
  for (const [at, bytes] of damaged.entries())
    await assert.rejects(load(bytes), { code: 'malformed-image', kind: 'invalid-argument' }, `load ${at}`)
  for (const bytes of damaged.slice(0, 4).filter(({ length }) => length > 0))
    await assert.rejects(fixture.engine.images.import(Readable.from([bytes]), { changes: [] }), {
      code: 'malformed-image',
    })
  await fixture.engine.images.remove('busybox', { force: false, prune: true })
  await assert.rejects(load(wrongDigest), { code: 'malformed-image', message: /has digest/ })
  assert.deepEqual(
    disk().filter(name => name !== 'blobs' && name !== 'tmp'),
    [],
  )
  await load(saved)
  assert.deepEqual(disk(), before)
})

test('an archive cannot write outside of its layer', { skip }, async () => {
  const victim = mkdtempSync('/tmp/shoal-e2e-victim-')
  try {
    writeFileSync(join(victim, 'file'), 'mine')
    const attacks = [
      [['../../../../../../../..' + victim + '/new', 'x']],
      [[victim + '/new', 'x']],
      [[{ name: 'link', type: 'symlink', linkname: victim }], ['link/new', 'x']],
      [[{ name: 'hard', type: 'link', linkname: join(victim, 'file') }], ['hard', 'changed']],
      [
        [{ name: 'up', type: 'symlink', linkname: '../../../../../../../..' + victim }],
        [{ name: 'up/new', type: 'directory' }],
      ],
    ] as const
    for (const members of attacks) {
      const tar = await tarOf(members)
      const result = await fixture.engine.images.import(Readable.from([tar]), { changes: [] }).catch(() => undefined)
      if (result !== undefined) await fixture.engine.images.remove(result.id, { force: true, prune: true })
      assert.deepEqual(readdirSync(victim), ['file'], JSON.stringify(members))
      assert.equal(readFileSync(join(victim, 'file'), 'utf8'), 'mine')
    }
  } finally {
    rmSync(victim, { recursive: true, force: true })
  }
})

test("a container's start does not follow the image's links out of it", { skip }, async () => {
  const victim = mkdtempSync('/tmp/shoal-e2e-victim-')
  try {
    const tar = busyboxTar(root => {
      rmSync(join(root, 'etc/passwd'))
      symlinkSync('/../../../../../../etc/shadow', join(root, 'etc/passwd'))
      symlinkSync(victim, join(root, 'work'))
    })
    await fixture.engine.images.import(tar, { repository: 'evil', changes: ['WORKDIR /work/inside'] })
    const { id, exit } = await run(fixture.engine, { ...request(['pwd']), config: { Image: 'evil', Cmd: ['pwd'] } })
    await exit
    assert.deepEqual(readdirSync(victim), [])
    await fixture.engine.containers.remove(id)
    await fixture.engine.images.remove('evil', { force: true, prune: true })
  } finally {
    rmSync(victim, { recursive: true, force: true })
  }
})

test('upper layers delete and replace files of lower ones', { skip }, async () => {
  const root = mkdtempSync('/tmp/shoal-e2e-layers-')
  try {
    const lower = await bytesOf(
      busyboxTar(base => {
        mkdirSync(join(base, 'data/sub'), { recursive: true })
        writeFileSync(join(base, 'data/gone'), '')
        writeFileSync(join(base, 'data/sub/hidden'), '')
      }),
    )
    const upper = await tarOf([
      ['data/.wh.gone', ''],
      ['data/sub/.wh..wh..opq', ''],
      ['data/sub/new', 'n'],
    ])
    const digest = (bytes: Buffer): string =>
      `sha256:${execFileSync('sha256sum', { input: bytes }).toString().slice(0, 64)}`
    const config = JSON.stringify({
      architecture: 'amd64',
      os: 'linux',
      config: { Cmd: ['sh'] },
      rootfs: { type: 'layers', diff_ids: [digest(lower), digest(upper)] },
    })
    const archive = await tarOf([
      ['manifest.json', JSON.stringify([{ Config: 'c.json', RepoTags: ['two:layers'], Layers: ['a.tar', 'b.tar'] }])],
      ['c.json', config],
    ])
    // tar-stream takes text; the layers are added with tar itself.
    writeFileSync(join(root, 'all.tar'), archive)
    writeFileSync(join(root, 'a.tar'), lower)
    writeFileSync(join(root, 'b.tar'), upper)
    execFileSync('tar', ['-C', root, '-rf', join(root, 'all.tar'), 'a.tar', 'b.tar'])
    await load(readFileSync(join(root, 'all.tar')))
    const { id, exit } = await run(fixture.engine, {
      ...request([]),
      config: { Image: 'two:layers', Cmd: ['sh', '-c', 'ls /data /data/sub'] },
    })
    await exit
    assert.equal(await logsOf(fixture.engine, id), '/data:\nsub\n\n/data/sub:\nnew\n')
    await assert.rejects(fixture.engine.images.remove('two:layers', { force: false, prune: true }), {
      code: 'image-in-use',
      kind: 'conflict',
    })
    await fixture.engine.containers.remove(id)
    await fixture.engine.images.remove('two:layers', { force: false, prune: true })
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
})

test('images of as many layers as Docker allows load and start; one more is refused', { skip }, async () => {
  const digest = (bytes: Buffer): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`
  const archive = async (count: number): Promise<Buffer> => {
    const layers = [await bytesOf(busyboxTar())]
    while (layers.length < count) layers.push(await tarOf([[`layer${layers.length}`, 'x']]))
    const config = JSON.stringify({ os: 'linux', rootfs: { type: 'layers', diff_ids: layers.map(digest) } })
    const names = layers.map((_, at) => `${at}.tar`)
    return tarOf([
      ['manifest.json', JSON.stringify([{ Config: 'c', RepoTags: [`deep:${count}`], Layers: names }])],
      ['c', config],
      ...layers.map((layer, at) => [`${at}.tar`, layer] as const),
    ])
  }
  await load(await archive(125))
  const create = request(['sh', '-c', 'ls / | grep -c layer'], { config: { Image: 'deep:125' } })
  const { id, exit } = await run(fixture.engine, create)
  await exit
  assert.equal(await logsOf(fixture.engine, id), '124\n')
  await fixture.engine.containers.remove(id)
  await assert.rejects(load(await archive(126)), { code: 'too-many-layers', message: /max depth exceeded/ })
  await fixture.engine.images.remove('deep:125', { force: false, prune: true })
})
