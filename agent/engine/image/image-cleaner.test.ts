import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { FakeKernel } from '../../kernel/fake-kernel.ts'
import { ImageCleaner, type CleanupCriteria } from './image-cleaner.ts'
import { ImageMarks, type MarkKind } from './image-marks.ts'
import { ImageStore } from './image-store.ts'
import { LayerStore } from './layer-store.ts'

const key = (name: string): string => `docker.io/library/${name}:latest`

async function world(t: TestContext) {
  const root = mkdtempSync('/tmp/shoal-cleaner-')
  t.after(() => rmSync(root, { recursive: true, force: true }))
  const [clock, names, inUse] = [new FakeClock(), new Map<string, string>(), new Set<string>()]
  const open = async (): Promise<ImageStore> => {
    const layers = new LayerStore(join(root, 'layers'), new FakeKernel({}), new SeededRandom(1))
    const opened = new ImageStore(
      root,
      { layers, marks: new ImageMarks(join(root, 'marks'), clock) },
      new MemoryLogger(),
    )
    await opened.open()
    return opened
  }
  const store = await open()
  const add = async (name: string, kind?: MarkKind, parent?: string): Promise<string> => {
    await clock.advance(100_000)
    const config = Buffer.from(JSON.stringify({ name, os: 'linux', rootfs: { type: 'layers', diff_ids: [] } }))
    const { id } = await store.add(config, parent === undefined ? {} : { parent }, kind)
    names.set(id, name)
    return id
  }
  /** With the marks as they are on disk. @returns the names of what went, in order */
  const clean = async (
    kind: CleanupCriteria['kind'],
    more: Partial<CleanupCriteria> = {},
  ): Promise<readonly string[]> => {
    const gone: string[] = []
    const onDeleted = (id: string): void => void gone.push(names.get(id) ?? id)
    const cleaner = new ImageCleaner({ store: await open(), isInUse: id => inUse.has(id), onDeleted })
    for await (const _ of cleaner.clean({ kind, unusedSinceMs: Infinity, needed: [], ...more })) continue
    return gone
  }
  return { root, clock, store, inUse, add, clean }
}

test('images of tasks go least recently used first, unless something needs or uses them', async t => {
  const { clock, store, inUse, add, clean } = await world(t)
  const first = await add('first', 'task')
  await add('second', 'task')
  await store.name(key('needed'), await add('needed', 'task'))
  const byId = await add('by id', 'task')
  inUse.add(await add('of a container', 'task'))
  await add('committed', undefined, await add('parent', 'task'))
  await store.marks.touch(first)
  await add('fresh', 'task')
  const needed = ['needed', byId.slice(7, 19), 'Not a name']
  assert.deepEqual(await clean('task', { needed, unusedSinceMs: clock.nowMs() }), ['second', 'first'])
})

test('an image that a user has asked for stays, whoever came first, and so does one with a damaged mark', async t => {
  const { root, store, add, clean } = await world(t)
  for (const kind of ['task', undefined] as const) await add('loaded later', kind)
  for (const kind of [undefined, 'task', 'built', 'cache'] as const) await add('loaded before', kind)
  await store.tag(key('mine'), await add('tagged', 'task'))
  writeFileSync(join(root, 'marks', `${(await add('damaged', 'task')).slice(7)}.json`), '')
  assert.deepEqual([await clean('task'), await clean('cache')], [[], []])
})

test('a built image goes, with its steps, only when a newer build has taken its last tag', async t => {
  const { store, add, clean } = await world(t)
  const base = await add('shared step', 'cache')
  await store.tag(key('app'), await add('replaced', 'built', await add('own step', 'cache', base)))
  const twice = await add('with another tag', 'built', base)
  for (const name of ['app', 'stable']) await store.tag(key(name), twice)
  const older = await add('never tagged', 'built')
  await store.tag(key('app'), await add('moved back from', 'built'))
  await store.tag(key('app'), older)
  await store.tag(key('app'), await add('loaded'))
  await store.tag(key('app'), await add('rescued', 'built'))
  const rescued = store.get('app').id
  await store.tag(key('app'), await add('newest', 'built'))
  await store.tag(key('old'), rescued)
  assert.deepEqual(await clean('cache'), ['replaced', 'own step'])
})
