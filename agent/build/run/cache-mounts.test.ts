import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { createDeferred } from '../../engine/runtime/deferred.ts'
import { CacheMounts, type CacheUser, type WantedCache } from './cache-mounts.ts'

const { uid, gid } = userInfo()

async function open(t: TestContext, before?: (root: string) => Promise<void>): Promise<CacheMounts> {
  const root = await mkdtemp(join(tmpdir(), 'cache-mounts-'))
  t.after(() => rm(root, { recursive: true }))
  await before?.(root)
  const caches = new CacheMounts(root, new FakeClock())
  await caches.open()
  return caches
}

function cache(name: string, sharing: WantedCache['sharing'] = 'shared', mode?: number): WantedCache {
  const owner = mode === undefined ? undefined : { uid, gid, mode }
  const key = { id: `/${name}`, base: String(mode ?? '') }
  return { key, name, sharing, owner, fill: async () => owner ?? { uid, gid, mode: 0o755 } }
}

function user(more: Partial<CacheUser> = {}): CacheUser {
  const onWait = (name: string): never => assert.fail(`waits for ${name}`)
  return { build: {}, beginsEmpty: false, signal: new AbortController().signal, onWait, ...more }
}

async function pathOf(caches: CacheMounts, wanted: WantedCache, by = user()): Promise<string> {
  await using used = await caches.use([wanted], by)
  return used.paths[0] ?? ''
}

test('steps that lock caches in any order, and one of them twice, all run, each alone', async t => {
  const caches = await open(t)
  const held = new Set<string>()
  const step = async (names: string): Promise<void> => {
    const wanted = [...names].map(name => cache(name, 'locked'))
    await using used = await caches.use(wanted, user({ onWait: async () => undefined }))
    assert.equal(new Set(used.paths).size, new Set(names).size)
    assert.ok(used.paths.every(path => !held.has(path)))
    for (const path of used.paths) held.add(path)
    await caches.list()
    for (const path of used.paths) held.delete(path)
  }
  await Promise.all(['xy', 'yx', 'xx', 'zyx', 'xzx', 'y'].map(step))
  assert.equal((await caches.list()).length, 3)
})

test('a step that waits says so, holds no other cache, and can be cancelled', async t => {
  const caches = await open(t)
  await using _held = await caches.use([cache('x')], user())
  const [told, cancel] = [createDeferred<string>(), new AbortController()]
  const waiting = caches.use(
    [cache('y', 'locked'), cache('x', 'locked')],
    user({ signal: cancel.signal, onWait: async name => told.resolve(name) }),
  )
  assert.equal(await told.promise, 'x')
  await pathOf(caches, cache('y', 'locked'))
  cancel.abort(new Error('cancelled'))
  await assert.rejects(waiting, /cancelled/)
})

test('a cache is shared only by steps that share it, and not between owners', async t => {
  const caches = await open(t)
  await using shared = await caches.use([cache('x')], user())
  assert.equal(await pathOf(caches, cache('x')), shared.paths[0])
  assert.notEqual(await pathOf(caches, cache('x', 'private')), shared.paths[0])
  assert.notEqual(await pathOf(caches, cache('x', 'shared', 0o700)), shared.paths[0])
  await using locked = await caches.use([cache('y', 'locked')], user())
  assert.notEqual(await pathOf(caches, cache('y')), locked.paths[0])
})

test('a build without the cache empties a cache once, and a step that has it keeps its files', async t => {
  const caches = await open(t)
  const running = await caches.use([cache('x', 'locked')], user())
  const [old = ''] = running.paths
  const build = user({ beginsEmpty: true })
  const fresh = await pathOf(caches, cache('x', 'locked'), build)
  assert.notEqual(fresh, old)
  assert.equal(await pathOf(caches, cache('x'), build), fresh)
  assert.ok(existsSync(old))
  await running[Symbol.asyncDispose]()
  assert.ok(!existsSync(old))
  assert.equal(await pathOf(caches, cache('x')), fresh)
})

test('caches that earlier versions stored are found, by a mount with an owner only if they have it', async t => {
  const caches = await open(t, async root => {
    for (const name of ['x', 'y']) {
      await mkdir(join(root, name, 'data'), { recursive: true, mode: 0o700 })
      await writeFile(join(root, name, 'facts.json'), JSON.stringify({ name, createdMs: 1, usedMs: 1, uses: 1 }))
    }
  })
  assert.match(await pathOf(caches, cache('x')), /\/x\/data$/)
  assert.doesNotMatch(await pathOf(caches, cache('y', 'shared', 0o777)), /\/y\/data$/)
  assert.match(await pathOf(caches, cache('y', 'shared', 0o700)), /\/y\/data$/)
  assert.doesNotMatch(await pathOf(caches, cache('y')), /\/y\/data$/)
})
