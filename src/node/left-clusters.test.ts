import assert from 'node:assert/strict'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import type { Clock } from '../base/clock.ts'
import { FakeClock } from '../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../platform/log/memory-logger.ts'
import { LeftClusters } from './left-clusters.ts'

const HOUR_MS = 3_600_000
const WEEK_MS = 7 * 24 * HOUR_MS

function setUp(t: TestContext) {
  const dataFolder = mkdtempSync(join(tmpdir(), 'shoal-left-'))
  t.after(() => rmSync(dataFolder, { recursive: true }))
  const time = new FakeClock()
  const wall = { nowMs: Date.now() }
  const clock = { nowMs: () => wall.nowMs, sleep: time.sleep.bind(time) } as Clock
  const folder = join(dataFolder, 'swarm')
  const create = (): LeftClusters => new LeftClusters({ dataFolder, clock, logger: new MemoryLogger() })
  return {
    dataFolder,
    folder,
    wall,
    create,
    /** Leaves a cluster that has lived for `lifetimeMs`. */
    leave: (name: string, lifetimeMs = 0): string => {
      mkdirSync(folder)
      writeFileSync(join(folder, 'name'), name)
      wall.nowMs = Date.now() + lifetimeMs
      return create().setAside(folder)
    },
    /** Runs a new daemon for so long. */
    run: async (durationMs: number): Promise<void> => {
      const stop = new AbortController()
      const ended = assert.rejects(create().expire(stop.signal), { name: 'AbortError' })
      await time.advance(durationMs)
      stop.abort()
      await ended
    },
  }
}

test('a state that is set aside stays for a week of running time, across restarts and a wrong clock', async t => {
  const { leave, run, wall } = setUp(t)
  const path = leave('shop', -Date.now())
  wall.nowMs = Date.parse('2099-01-01')
  await run(WEEK_MS / 2)
  await run(WEEK_MS / 2)
  assert.equal(readFileSync(join(path, 'name'), 'utf8'), 'shop')
  await run(HOUR_MS)
  assert.equal(existsSync(path), false)
})

test('a state that was brought back gets a whole week again, and a renamed one stays for good', async t => {
  const { leave, run, create, folder } = setUp(t)
  const [path, renamed] = [leave('shop', 1000), `${leave('blog', 60_000)}.keep`]
  renameSync(renamed.replace('.keep', ''), renamed)
  await run(WEEK_MS)
  renameSync(path, folder)
  const again = create().setAside(folder)
  await run(2 * HOUR_MS)
  assert.deepEqual([existsSync(again), existsSync(renamed)], [true, true])
})

test('a hundred short-lived clusters leave ten folders, and displace no real one', t => {
  const { leave, dataFolder } = setUp(t)
  const real = Array.from({ length: 12 }, (_, at) => leave('shop', 2 * HOUR_MS + at * 1000))
  const trial = leave('trial', HOUR_MS / 2)
  for (let round = 1; round <= 100; round++) leave(`test-${round}`, round * 1000)
  assert.ok([...real, trial].every(path => existsSync(path)))
  assert.equal(readdirSync(dataFolder).length, real.length + 10)
})
