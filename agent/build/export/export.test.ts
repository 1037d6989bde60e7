import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { test } from 'node:test'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { BuildProgress } from '../buildkit/control/build-progress.ts'
import type { BuiltImage } from './built-images.ts'
import { CacheExchange } from './cache/cache-exchange.ts'
import { cacheImage, stepsIn } from './cache/cache-image.ts'
import { clampTimes } from './clamp-times.ts'
import type { ExportDeps } from './export-deps.ts'
import { layOut } from './image-layout.ts'
import { readOutput, type ImageFormat } from './output.ts'

const [A, B] = ['a'.repeat(64), 'b'.repeat(64)]
const LAYER = `sha256:${A}`

test('clamping a tar changes only the times after the epoch, however it arrives', async () => {
  const tarAt = (mtimeSeconds: number): Buffer => {
    const member = { type: 'file', mode: 0o644, uid: 0, gid: 0, mtimeSeconds } as const
    // Contents that look like a header stay as they are.
    const contents = Buffer.concat([tarHeader({ ...member, name: 'in', size: 0, mtimeSeconds: 9e8 }), Buffer.from('x')])
    const parts = [tarHeader({ ...member, name: 'n'.repeat(700), size: contents.length }), contents, tarPadding(513)]
    return Buffer.concat([...parts, tarHeader({ ...member, name: 'old', size: 0, mtimeSeconds: 5 }), TAR_END])
  }
  const tar = tarAt(2e9)
  for (const size of [1, 100, 512, tar.length]) {
    const pieces = Array.from({ length: Math.ceil(tar.length / size) }, (_, n) =>
      tar.subarray(n * size, (n + 1) * size),
    )
    assert.deepEqual(await buffer(clampTimes(Readable.from(pieces), 1000)), tarAt(1000))
  }
  assert.match((await buffer(clampTimes(Readable.from([tarAt(9e9)]), 1000))).toString(), /mtime=0000001000\n/)
})

test('annotations go to the manifest, descriptor or index that they name', () => {
  const imageFor = (architecture: string) =>
    ({
      config: Buffer.from(architecture),
      diffIds: [],
      platform: { os: 'linux', architecture },
    }) as unknown as BuiltImage
  const layoutOf = (attrs: Record<string, string>, ...architectures: string[]) => {
    const images = { all: architectures.map(imageFor), isByPlatform: architectures.length > 1, provenance: undefined }
    return layOut(images, readOutput({ type: 'moby', attrs }, 0) as ImageFormat, new Map())
  }
  const inside = ({ bytes }: { bytes: Buffer }) =>
    (JSON.parse(bytes.toString()) as { annotations?: object }).annotations
  const attrs = {
    'annotation-manifest[linux/arm64].a': 'arm',
    'annotation.a': 'all',
    'annotation-manifest-descriptor.b': '2',
    'annotation-index.c': '3',
    'annotation-index-descriptor.d': '4',
  }
  const { top, manifests } = layoutOf(attrs, 'amd64', 'arm64')
  assert.deepEqual(manifests.map(inside), [{ a: 'all' }, { a: 'arm' }])
  assert.deepEqual(manifests[0]?.descriptor.annotations, { b: '2' })
  assert.deepEqual([inside(top), top.descriptor.annotations], [{ c: '3' }, { d: '4' }])
  assert.throws(() => layoutOf(attrs, 'amd64', 's390x'), /no platform linux\/arm64 found/)
  assert.throws(() => layoutOf({ 'annotation-index.c': '3' }, 'amd64'), /index annotations not supported/)
  assert.match(layoutOf({}, 'amd64').top.descriptor.mediaType, /docker/)
  assert.match(layoutOf({ 'oci-mediatypes': 'false' }, 'amd64', 'arm64').top.descriptor.mediaType, /docker.*list/)
})

test('a cache has no steps of older versions, and none whose layers it lacks', () => {
  const steps = [
    { key: A, layer: LAYER },
    { key: B, layer: null },
  ]
  const text = cacheImage(steps, 'amd64').config.toString()
  const keysIn = (config: string) => [...stepsIn(Buffer.from(config)).keys()]
  assert.deepEqual(keysIn(text), [A, B])
  assert.deepEqual(keysIn(text.replace(/shoal\.build\.steps[^"]*/, 'shoal.build.steps')), [])
  assert.deepEqual(keysIn(text.replace(`["${LAYER}"]`, '[]')), [B])
})

test('a layer that one cache cannot give comes from the next, or is a miss; all pins are released', async () => {
  let pins = 0
  const pin = async () => {
    pins++
    return async () => void pins--
  }
  const store = { pin, layers: { get: async () => undefined } }
  const deps = { store, progress: new BuildProgress('a', new FakeClock()) } as unknown as ExportDeps
  const exchangeOf = (...names: string[]) => {
    const open = async ({ name }: { name: string }) => {
      if (name === 'away') throw new Error('no answer')
      const fetch = () => (name === 'good' ? Promise.resolve() : Promise.reject(new Error('damaged')))
      return [{ steps: new Map([[A, LAYER]]), fetch }]
    }
    const sources = names.map(name => ({ type: 'registry', name }) as const)
    return new CacheExchange({ sources, keepsLayers: true, open }, deps, new AbortController().signal)
  }
  {
    await using broken = exchangeOf('away', 'damaged')
    await using mixed = exchangeOf('damaged', 'good')
    assert.equal(await broken.find(A), undefined)
    assert.equal(await mixed.find(A), LAYER)
    mixed.used({ key: B, layer: `sha256:${B}` })
    assert.equal(pins, 3)
  }
  assert.equal(pins, 0)
})
