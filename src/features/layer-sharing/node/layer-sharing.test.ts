/** Real engines and ports on loopback, with the leader's blob index. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { statSync, symlinkSync } from 'node:fs'
import { Readable } from 'node:stream'
import { afterEach, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { diskFull } from '../../../../agent/disk/durable-file.ts'
import type { PullDetour } from '../../../../agent/engine/engine.ts'
import type { PullSource } from '../../../../agent/engine/registry/pull-image.ts'
import { NodePort } from '../../../../agent/node-port/node-port.ts'
import { digestOf } from '../../../../test/support/memory-registry.ts'
import { closeAll, collect, open, owned } from '../../../../test/support/registry-world.ts'
import { tarOf } from '../../../../test/support/tar-of.ts'
import { until } from '../../../../test/support/until.ts'
import type { FindBlobRequest, FindBlobResponse } from '../../../api/generated/shared-layers.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { ShoalError } from '../../../base/errors.ts'
import { CryptoRandom } from '../../../platform/clock/crypto-random.ts'
import { SystemClock } from '../../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { BlobIndex } from '../manager/feature.ts'
import { LayerSharing } from './layer-sharing.ts'
import { layerReader } from './local-offers.ts'

const LAYER_BYTES = 2 ** 20
const ADDRESS = '127.0.0.1'

afterEach(closeAll)

/** A registry with an image of one layer, and a way to add nodes. */
async function cluster() {
  const { registry } = await open()
  const tar = await tarOf([['data', randomBytes(LAYER_BYTES)]])
  const layer = gzipSync(tar)
  registry.addImage('app', '1', [layer], { diffIds: [digestOf(tar)] })
  const image = `${registry.domain}/app:1`
  const leader = { index: new BlobIndex(), isUp: true }
  const find = (nodeId: string, { digest, offer, ...asked }: FindBlobRequest): FindBlobResponse => {
    if (!leader.isUp || offer === undefined) throw new ShoalError('not-implemented', 'no-such-method', 'it is older')
    const isUsable = (id: string): boolean => !asked.usesRegistry && !asked.avoidedNodeIds.includes(id)
    const holder = leader.index.find(digest, { ...asked, nodeId, offer, isUsable }, 0)
    return holder ? { neighbour: { ...holder, address: ADDRESS } } : {}
  }
  const node = async (nodeId: string) => {
    const { engine } = await open()
    const port = new NodePort(() => ADDRESS)
    const state = { isFrozen: false, connections: 0 }
    const sharing = new LayerSharing({
      port: {
        offer: (key, serve) =>
          port.offer(key, connection => {
            state.connections++
            if (!state.isFrozen) serve(connection)
          }),
      },
      files: { layers: engine.imageStore.layers, downloadPaths: engine.downloadPaths },
      call: async <Res>(_method: unknown, request: unknown) => find(nodeId, request as FindBlobRequest) as Res,
      isOn: () => true,
      clock: new SystemClock(),
      random: new CryptoRandom(),
      logger: new MemoryLogger(),
    })
    owned.push({ [Symbol.asyncDispose]: async () => sharing[Symbol.dispose]() })
    const pull = async (link = (source: PullSource) => source, stop?: AbortSignal): Promise<void> => {
      const shared = sharing.detour({ image, registryAuth: '', onAdmitted: () => {} })
      const detour: PullDetour = (source, work, signal) => shared(link(source), work, signal)
      await collect(engine.images.pull({ reference: image, allTags: false, detour }, stop))
      assert.deepEqual((await engine.images.inspect(image)).RootFS?.Layers, [digestOf(tar)])
    }
    const hasData = (): boolean => engine.downloadPaths(digestOf(layer)).some(path => sizeOf(path) >= LAYER_BYTES / 2)
    return { pull, state, hasData, engine }
  }
  const gets = (what: string): readonly string[] =>
    registry.requests.filter(request => request.startsWith('GET') && request.includes(what))
  return { registry, leader, node, gets, layer }
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/** A way to the registry on which the second half of the layer waits. */
function halting(layer: Buffer, goesOn: Promise<void>): (source: PullSource) => PullSource {
  return source => ({
    path: source.path,
    manifest: source.manifest.bind(source),
    manifestDigest: source.manifestDigest.bind(source),
    smallBlob: source.smallBlob.bind(source),
    blob: async (_digest, _fromByte, signal) => {
      const body = new Readable({ read: () => {}, signal })
      body.push(layer.subarray(0, LAYER_BYTES / 2))
      void goesOn.then(() => [layer.subarray(LAYER_BYTES / 2), null].map(chunk => body.push(chunk)))
      return { startByte: 0, body }
    },
  })
}

test('nodes that pull at once get each blob from the registry once', async () => {
  const { node, gets } = await cluster()
  const nodes = await Promise.all(['a', 'b', 'c', 'd', 'e'].map(node))
  await Promise.all(nodes.map(({ pull }) => pull()))
  assert.deepEqual([gets('/manifests/').length, gets('/blobs/').length], [1, 2])
})

test('a layer is passed on while it arrives', async () => {
  const { node, gets, layer } = await cluster()
  const [a, b, rest] = [await node('a'), await node('b'), createLatch()]
  const first = a.pull(halting(layer, rest.opened))
  await until(a.hasData)
  const second = b.pull()
  await until(b.hasData)
  rest.open()
  await Promise.all([first, second])
  assert.deepEqual(gets(digestOf(layer)), [])
})

for (const ignoresRanges of [false, true])
  test(`a registry ${ignoresRanges ? 'without' : 'with'} ranges continues what a neighbour broke off`, async () => {
    const { registry, leader, node, gets, layer } = await cluster()
    registry.behaviour.ignoresRanges = ignoresRanges
    const [a, b, stop] = [await node('a'), await node('b'), new AbortController()]
    const first = a.pull(halting(layer, createLatch().opened), stop.signal)
    await until(a.hasData)
    const second = b.pull()
    await until(b.hasData)
    // A new leader knows of no offers.
    leader.index = new BlobIndex()
    stop.abort(new Error('stopped'))
    await Promise.all([first.catch(() => undefined), second])
    assert.deepEqual(gets(digestOf(layer)), [`GET /v2/app/blobs/${digestOf(layer)} bytes=${LAYER_BYTES / 2}-`])
  })

test('a neighbour that connects and then sends nothing is tried once', async () => {
  const { node, gets } = await cluster()
  const [a, b] = [await node('a'), await node('b')]
  await a.pull()
  a.state.isFrozen = true
  await b.pull()
  assert.deepEqual([a.state.connections, gets('/blobs/').length], [1, 4])
})

test('without an answer of the leader the registry is asked', async () => {
  const { leader, node, gets } = await cluster()
  await (await node('a')).pull()
  leader.isUp = false
  await (await node('b')).pull()
  assert.equal(gets('/blobs/').length, 4)
})

test('a node that the registry refuses asks no neighbour', async () => {
  const { registry, node } = await cluster()
  const [a, b] = [await node('a'), await node('b')]
  await a.pull()
  registry.behaviour.auth = { kind: 'basic', username: 'user', password: 'secret' }
  await assert.rejects(b.pull(), /no basic auth credentials/)
  assert.equal(a.state.connections, 0)
})

test('a transfer outlasts its leader, and the next leader costs one more download', async () => {
  const { leader, node, gets, layer } = await cluster()
  const [a, b, rest] = [await node('a'), await node('b'), createLatch()]
  const first = a.pull(halting(layer, rest.opened))
  await until(a.hasData)
  const second = b.pull()
  await until(b.hasData)
  leader.index = new BlobIndex()
  rest.open()
  await Promise.all([first, second])
  assert.equal(gets(digestOf(layer)).length, 0)
  for (const name of ['c', 'd']) await (await node(name)).pull()
  assert.equal(gets(digestOf(layer)).length, 1)
})

for (const [what, error, attempts] of [
  ['a full disk', diskFull('layer', undefined), 1],
  ['an exceeded quota', Object.assign(new Error('write'), { code: 'EDQUOT' }), 1],
  ['a failure that only quotes a full disk', new Error('bad member "no space left on device"'), 2],
] as const)
  test(`after ${what} the receiver ${attempts > 1 ? 'repeats' : 'does not repeat'} its pull`, async t => {
    const { node } = await cluster()
    const [a, b] = [await node('a'), await node('b')]
    await a.pull()
    const keep = t.mock.method(b.engine.imageStore.layers, 'keep', () => Promise.reject(error))
    await assert.rejects(b.pull())
    assert.equal(keep.mock.callCount(), attempts)
    keep.mock.restore()
    await b.pull()
  })

test('a holder waits for a file that is not there yet, and gives up one that it cannot open', async () => {
  const { engine, root } = await open()
  const [path, digest] = [`${root}/download`, digestOf(Buffer.from('layer'))]
  const layer = { digest, diffId: digest, size: 1, hasBegun: true, isPulling: true }
  const read = layerReader(layer, { layers: engine.imageStore.layers, downloadPaths: () => [path] }, new SystemClock())
  const chunks = read(0, new AbortController().signal)[Symbol.asyncIterator]()
  assert.deepEqual((await chunks.next()).value, new Uint8Array())
  symlinkSync(path, path)
  await assert.rejects(chunks.next(), { code: 'ELOOP' })
})
