import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { bytesOf } from '../../../test/support/collect.ts'
import { MONITOR_PATH } from '../../../test/support/monitor-path.ts'
import { tarOf } from '../../../test/support/tar-of.ts'
import { createLinuxKernel } from '../../kernel/linux/linux-kernel.ts'
import { FileTrees } from '../files/file-trees.ts'
import { TreePrograms } from '../files/tree-programs.ts'
import { DEFAULT_LAYER_LIMITS, LayerStore, type LayerLimits } from '../image/layer-store.ts'
import { digestOf, hexOf } from './digest.ts'
import { LayerDownloads, type BlobSource } from './layer-downloads.ts'
import { fetchLayers, type PullSurroundings } from './pull-image.ts'

const OWNER = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 }
const MIB = 1 << 20
const kernel = createLinuxKernel()
const withoutIgzip = createLinuxKernel()
withoutIgzip.processes.findProgram = () => undefined

interface Layer {
  readonly tar: Buffer
  readonly blob: Buffer
}
interface Setting {
  readonly kernel?: typeof kernel
  readonly limits?: Partial<LayerLimits>
  /** Of a tmpfs for the layers. */
  readonly diskBytes?: number
}

const by = (tool: string) => (tar: Buffer) => execFileSync(tool, ['-1c'], { input: tar, maxBuffer: 64 * MIB })
const FORMATS: readonly (readonly [string, (tar: Buffer) => Buffer, Setting])[] = [
  ['gzip', tar => Buffer.concat([gzipSync(tar.subarray(0, 700)), gzipSync(tar.subarray(700))]), {}],
  ['gzip without igzip', tar => gzipSync(tar), { kernel: withoutIgzip }],
  ['zstd', by('zstd'), {}],
  [
    'zstd with a window of 256 MiB',
    tar => execFileSync('zstd', ['-1c', '--long=28'], { input: tar, maxBuffer: 64 * MIB }),
    {},
  ],
  ['plain tar', tar => tar, {}],
]

/** Large, because igzip reads a megabyte at a time. */
async function layerOf(name: string, pack: (tar: Buffer) => Buffer, rest = randomBytes(4 * MIB)): Promise<Layer> {
  const tar = await tarOf([
    [{ name, ...OWNER }, name],
    [{ name: 'rest', ...OWNER }, rest],
  ])
  return { tar, blob: pack(tar) }
}

/** A store with the real unpacker. */
async function open(t: TestContext, setting: Setting = {}) {
  const root = mkdtempSync('/tmp/shoal-incoming-')
  const folder = join(root, 'layers')
  if (setting.diskBytes !== undefined)
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${setting.diskBytes},X-mount.mkdir`, 'none', folder])
  t.after(() => {
    if (setting.diskBytes !== undefined) execFileSync('umount', [folder])
    rmSync(root, { recursive: true, force: true })
  })
  const layers = new LayerStore(folder, setting.kernel ?? kernel, new SeededRandom(1), {
    limits: { ...DEFAULT_LAYER_LIMITS, ...setting.limits },
    trees: new FileTrees(kernel.mounts, new TreePrograms(MONITOR_PATH, kernel.processes)),
  })
  const clock = new FakeClock()
  const downloads = new LayerDownloads(join(root, 'downloads'), clock)
  await Promise.all([layers.open(), downloads.open()])
  const stop = new AbortController()
  const unfinished = (): readonly string[] => readdirSync(join(folder, 'tmp')).map(name => join(folder, 'tmp', name))
  const pull = (wanted: readonly Layer[], blob: BlobSource['blob']): Promise<void> =>
    fetchLayers(
      wanted.map(each => ({ mediaType: '', digest: digestOf(each.blob), size: each.blob.length })),
      wanted.map(({ tar }) => digestOf(tar)),
      'registry.test/app',
      {
        ...{ store: { layers }, client: { blob }, progress: { update: () => undefined, figure: () => undefined } },
        ...{ downloads, downloadsMax: 3, attemptsMax: 2, signal: stop.signal },
      } as unknown as PullSurroundings,
    )
  return {
    layers,
    clock,
    stop,
    pull,
    part: ({ blob }: Layer) => join(root, 'downloads', `${hexOf(digestOf(blob))}.part`),
    unpacks: (name: string) => until(() => unfinished().some(work => existsSync(join(work, 'contents', name)))),
    assertEmpty: async () => assert.deepEqual([await layers.all(), unfinished()], [[], []]),
    assertHas: async ({ tar, blob }: Layer) => {
      assert.ok(tar.equals(await bytesOf(Readable.from(layers.tar(digestOf(tar))))))
      if (blob !== tar) assert.ok(blob.equals(readFileSync(layers.blobPath(digestOf(tar)))))
      assert.deepEqual(unfinished(), [])
    },
  }
}

async function until(condition: () => boolean): Promise<void> {
  for (let tries = 0; !condition(); tries++) {
    assert.ok(tries < 6000, 'the condition never held')
    await sleep(10)
  }
}

/** A response that lacks its last byte so far. */
function held(blob: Buffer): PassThrough {
  const body = new PassThrough()
  body.write(blob.subarray(0, -1))
  return body
}

const whole = (blob: Buffer, startByte = 0) => ({ startByte, body: Readable.from([blob.subarray(startByte)]) })

for (const [format, pack, setting] of FORMATS) {
  test(`all layers are unpacked while they arrive, and stored after their last byte: ${format}`, async t => {
    const world = await open(t, setting)
    const both = [await layerOf('lower', pack), await layerOf('upper', pack)]
    const bodies = new Map(both.map(({ blob }) => [digestOf(blob), held(blob)]))
    const pulling = world.pull(both, async digest => ({ startByte: 0, body: bodies.get(digest) as Readable }))
    await Promise.all([world.unpacks('lower'), world.unpacks('upper')])
    assert.deepEqual(await world.layers.all(), [])
    for (const { blob } of both) bodies.get(digestOf(blob))?.end(blob.subarray(-1))
    await pulling
    for (const layer of both) await world.assertHas(layer)
  })

  test(`a cancelled pull removes what it has unpacked, and keeps its download: ${format}`, async t => {
    const world = await open(t, setting)
    const layer = await layerOf('first', pack)
    const body = held(layer.blob)
    const pulling = world.pull([layer], async () => ({ startByte: 0, body }))
    await world.unpacks('first')
    world.stop.abort(new Error('the client left'))
    body.destroy()
    await assert.rejects(pulling, { message: 'the client left' })
    await world.assertEmpty()
    assert.ok(existsSync(world.part(layer)))
  })
}

test('a blob with the right tar and a wrong digest is refused', async t => {
  const world = await open(t)
  const layer = await layerOf('first', gzipSync)
  // The time in the header, which no checksum of gzip covers.
  const tampered = Buffer.from(layer.blob).fill(7, 4, 8)
  await assert.rejects(
    world.pull([layer], async () => whole(tampered)),
    /verification failed for digest/,
  )
  await world.assertEmpty()
})

test('a layer whose transfer breaks is completed, with ranges and without', async t => {
  for (const hasRanges of [true, false]) {
    const world = await open(t)
    const layer = await layerOf('first', gzipSync)
    const body = held(layer.blob)
    const pulling = world.pull([layer], async (_digest, from) =>
      from === 0 ? { startByte: 0, body } : whole(layer.blob, hasRanges ? from : 0),
    )
    await world.unpacks('first')
    body.destroy()
    for (let second = 0; second < 5; second++) {
      await until(() => world.clock.pendingCount > 0)
      await world.clock.advance(1000)
    }
    await pulling
    await world.assertHas(layer)
  }
})

test('nothing of a damaged partial download gets into the layer', async t => {
  const world = await open(t)
  const layer = await layerOf('first', tar => tar)
  writeFileSync(world.part(layer), Buffer.from(layer.blob.subarray(0, MIB)).fill(0, 5000))
  await world.pull([layer], async (_digest, from) => whole(layer.blob, from))
  await world.assertHas(layer)
})

test('corrupt and hostile layers with right digests are refused with the reason', async t => {
  const good = await layerOf('first', gzipSync)
  const cases: readonly (readonly [Layer, RegExp])[] = [
    [{ ...good, blob: good.blob.subarray(0, -4) }, /unexpected end of file/],
    [{ ...good, blob: Buffer.from(good.blob).fill(0, good.blob.length - 8) }, /incorrect data check/],
    [{ ...good, tar: Buffer.from('another') }, /a layer has digest/],
    [await layerOf('../outside', gzipSync), /leads out of the layer/],
    [await layerOf('bomb', gzipSync, Buffer.alloc(20 * MIB)), /unpacks to more than/],
    [await layerOf('bomb', by('zstd'), Buffer.alloc(20 * MIB)), /unpacks to more than/],
  ]
  for (const [layer, reason] of cases) {
    const world = await open(t, { limits: { unpackedBytesFree: MIB } })
    await assert.rejects(
      world.pull([layer], async () => whole(layer.blob)),
      reason,
    )
    await world.assertEmpty()
  }
})

test('a full disk ends the pull before its download', { skip: OWNER.uid !== 0 && 'needs root' }, async t => {
  const world = await open(t, { diskBytes: MIB })
  const layer = await layerOf('first', gzipSync)
  const pulling = world.pull([layer], async (_digest, _from, signal) => {
    const body = held(layer.blob)
    signal?.addEventListener('abort', () => body.destroy())
    return { startByte: 0, body }
  })
  await assert.rejects(pulling, { code: 'disk-full' })
  await world.assertEmpty()
})
