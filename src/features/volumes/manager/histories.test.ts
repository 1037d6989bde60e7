/** Seeded histories of moves, drains, cut cables and new leaders. SEED=n runs one. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { stickyService, unlessRefused, VolumeWorld } from '../../../../test/support/volume-world.ts'

const SEED = Number(process.env['SEED'] ?? 0)
const HISTORIES = Number(process.env['HISTORIES'] ?? 6)
const EVENTS = 30
const NODES = ['n1', 'n2', 'n3', 'n4']
const COPIED = { 'shoal.volume.copies': '1', 'shoal.volume.every': '10s' }
const SERVICES = [
  stickyService('plain', ['data', 'wal']),
  stickyService('sidecar', ['wal']),
  stickyService('copied', ['copied'], { annotations: { labels: COPIED } }),
  stickyService('leased', ['leased'], { annotations: { labels: { ...COPIED, 'shoal.volume.failover': '15s' } } }),
]
const NAMES = ['data', 'wal', 'copied', 'leased']

/** Checks after each step that one node writes a volume, and that its data never goes back without a word. */
function watch(world: VolumeWorld, seen: Set<string>): () => void {
  const newest = new Map<string, { readonly epoch: number; readonly writes: number }>()
  const takeOvers = new Set<string>()
  return () => {
    const volumes = world.store.view().list('volume')
    assert.equal(new Set(volumes.map(({ spec }) => spec?.annotations?.name)).size, volumes.length, 'a second volume')
    for (const { id, epoch, origin, spec } of volumes) {
      seen.add(origin.split(' ')[0] ?? '')
      if (origin.startsWith('continued')) takeOvers.add(`${id}/${epoch}`)
      const writers = [...world.nodes.values()].filter(({ containers }) =>
        [...containers.values()].some(({ volumeIds }) => volumeIds.includes(id)),
      )
      assert(writers.length <= 1, `two nodes write ${spec?.annotations?.name}`)
      const [data, before] = [writers[0]?.disk.get(id), newest.get(id)]
      if (data === undefined) continue
      const isTold = [...takeOvers].some(
        key => key.startsWith(`${id}/`) && Number(key.split('/')[1]) > (before?.epoch ?? 0),
      )
      assert(data.writes >= (before?.writes ?? 0) || isTold, `${spec?.annotations?.name} lost writes`)
      newest.set(id, { ...data })
    }
  }
}

async function event(world: VolumeWorld): Promise<void> {
  const pick = <T>(items: readonly T[]): T => items[Math.floor(world.random.next() * items.length)] as T
  const [node, name] = [pick(NODES), pick(NAMES)]
  await pick<() => unknown>([
    () => world.cut(node),
    () => world.mend(node),
    () => world.mend(pick(NODES)),
    () => world.setAvailability(node, 'drain'),
    () => world.setAvailability(node, 'active'),
    () => world.setAvailability(pick(NODES), 'active'),
    () => world.changeLeader(),
    () => world.nodes.get(node)?.containers.clear(),
    () => unlessRefused(world.move({ name })),
    () => unlessRefused(world.move({ name, to: node })),
    () => unlessRefused(world.move({ name, action: 'cancel' })),
    () => unlessRefused(world.move({ name, action: 'from-copy' })),
  ])()
}

test('in any history one node writes a volume, no write is lost silently, and all services return', async () => {
  const seen = new Set<string>()
  for (let seed = SEED || 1; seed <= (SEED || HISTORIES); seed++) {
    await using world = await VolumeWorld.create(NODES, SERVICES, seed)
    world.isOnTime = () => world.random.next() < 0.6
    const check = watch(world, seen)
    try {
      for (let count = 0; count < EVENTS; count++) {
        await world.run(world.random.next() < 0.15 ? 25_000 : world.random.next() * 3_000, check)
        await event(world)
      }
      for (const node of NODES) await world.mend(node).then(() => world.setAvailability(node, 'active'))
      await world.run(30_000, check)
      assert.equal(
        [...world.nodes.values()].flatMap(({ containers }) => [...containers]).length,
        4,
        world.places().join(),
      )
    } catch (cause) {
      throw new Error(`SEED=${seed}: ${String(cause)}`, { cause })
    }
  }
  if (SEED === 0) assert(seen.has('moved') && seen.has('continued'), 'the histories reach moves and takeovers')
})
