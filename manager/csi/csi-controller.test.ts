import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { CallCsi } from '../../src/base/csi-call.ts'
import { ShoalError, type ErrorKind } from '../../src/base/errors.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { createTestStore } from '../store/test-store.ts'
import { CsiController } from './csi-controller.ts'

const description = { csi: { controllers: [{ name: 'disks:latest' }] } }
const spec = { annotations: { name: 'data' }, driver: { name: 'disks' } }

/** A leader with one new volume. `answer` is what its plugin does with the next CreateVolume. */
async function startLeader(first: ErrorKind) {
  const [clock, logger] = [new FakeClock(), new MemoryLogger()]
  const { store } = await createTestStore({ objects: [{ node: { id: 'leader', description } }] })
  const plugin = { answer: first as ErrorKind | 'made' | 'silent', calls: [] as string[] }
  const call = (async (_socket, { path }, _request, { signal }) => {
    const name = path.slice(path.indexOf('/') + 1)
    if (name === 'ControllerGetCapabilities') return { capabilities: [{ rpc: { type: 'create-delete-volume' } }] }
    plugin.calls.push(name)
    if (plugin.answer === 'silent') return clock.sleep(1e9, signal)
    if (plugin.answer !== 'made') throw new ShoalError(plugin.answer, 'csi-call-failed', plugin.answer)
    return { volume: { volumeId: 'disk', capacityBytes: 0, volumeContext: {}, accessibleTopology: [] } }
  }) as CallCsi
  const csi = { call, confirmRead: async () => undefined }
  const lead = (): CsiController => {
    const started = new CsiController({ store, clock, random: new SeededRandom(1), logger, nodeId: 'leader', csi })
    started.start()
    return started
  }
  const pass = async (): Promise<void> => {
    for (let second = 0; second < 100; second++) await clock.advance(1_000)
  }
  const change = async (work: Parameters<typeof store.update>[0]): Promise<void> => {
    await store.update(work)
    await pass()
  }
  let controller = lead()
  await pass()
  await change(tx => tx.create('clustervolume', make('ClusterVolume', { id: 'v', spec })))
  return {
    plugin,
    volume: () => store.view().get('clustervolume', 'v'),
    remove: () => change(tx => tx.update('clustervolume', { ...tx.get('clustervolume', 'v')!, isRemoved: true })),
    setPlugin: (isOn: boolean) =>
      change(tx =>
        tx.update('node', make('Node', { ...tx.get('node', 'leader'), description: isOn ? description : {} })),
      ),
    async answer(next: typeof plugin.answer): Promise<void> {
      plugin.answer = next
      await pass()
    },
    async changeLeader(): Promise<void> {
      await controller[Symbol.asyncDispose]()
      controller = lead()
    },
    [Symbol.asyncDispose]: () => controller[Symbol.asyncDispose](),
  }
}

test('a removed volume whose creation once timed out is deleted by its plugin, whatever failed since', async () => {
  await using leader = await startLeader('deadline-exceeded')
  await leader.answer('resource-exhausted')
  await leader.remove()
  assert.equal(leader.volume()?.failure?.message, 'resource-exhausted')
  await leader.answer('made')
  assert.deepEqual([leader.plugin.calls.at(-1), leader.volume()], ['DeleteVolume', undefined])
})

test('a creation that was under way when the leader changed is not forgotten', async () => {
  await using leader = await startLeader('resource-exhausted')
  await leader.answer('silent')
  leader.plugin.answer = 'resource-exhausted'
  await leader.changeLeader()
  await leader.remove()
  await leader.answer('made')
  assert.deepEqual([leader.plugin.calls.at(-1), leader.volume()], ['DeleteVolume', undefined])
})

test('a removed volume whose creation has always failed for certain is forgotten', async () => {
  await using leader = await startLeader('resource-exhausted')
  await leader.remove()
  assert.ok(leader.plugin.calls.length > 3)
  assert.deepEqual([leader.plugin.calls.at(-1), leader.volume()], ['CreateVolume', undefined])
})

for (const kind of ['invalid-argument', 'already-exists', 'not-implemented'] as const)
  test(`a call that CSI forbids to repeat waits until the plugin is enabled anew: ${kind}`, async () => {
    await using leader = await startLeader(kind)
    await leader.answer('made')
    assert.deepEqual(leader.plugin.calls, ['CreateVolume'])
    assert.match(leader.volume()?.failure?.message ?? '', /not tried again until the plugin is disabled and enabled/)
    await leader.setPlugin(false)
    await leader.setPlugin(true)
    assert.equal(leader.volume()?.info?.volumeId, 'disk')
  })
