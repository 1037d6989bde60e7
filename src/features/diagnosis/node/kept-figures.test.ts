import assert from 'node:assert/strict'
import { closeSync, mkdtempSync, openSync, rmSync, statSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { bucketOf, percentileMs, type RequestCounts } from '../../../api/swarm/response-times.ts'
import type { DiagnosisRange } from '../model.ts'
import { HOUR, KeptFigures } from './kept-figures.ts'
import { readFigures, type NodeFigures } from './read-figures.ts'
import { lockWaitsIn } from './record-figures.ts'
import { SLOT_BYTES } from './step-ring.ts'
import { PATHS_MAX, totalOf, type ServiceSums } from './sums.ts'

const HOUR_MS = 3_600_000
const START_MS = 500_000 * HOUR_MS

function newFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'figures-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return folder
}

function counts(requests: number, ms: number): RequestCounts {
  const times = [...new Array<number>(bucketOf(ms)).fill(0), requests]
  return { requests, errors: 0, unanswered: 0, times, totalMs: requests * ms }
}

function sums(task: string, requests: number, ms: number, paths: readonly string[] = ['/']): ServiceSums {
  return {
    tasks: [{ key: task, lastSeenMs: START_MS, counts: counts(requests, ms) }],
    paths: paths.map(key => ({ key, counts: counts(requests, ms) })),
  }
}

function read(folder: string, nowMs: number, range: DiagnosisRange = '1h', serviceId = 'web'): Promise<NodeFigures> {
  return readFigures(folder, { serviceId, databaseIds: [], range, ageMs: Infinity }, nowMs)
}

test('each request counts once at every age, across restarts, and is gone after 14 days', async t => {
  const folder = newFolder(t)
  let added = 0
  for (let atMs = START_MS; atMs < START_MS + 2.5 * HOUR_MS; atMs += 7 * 60_000) {
    const kept = new KeptFigures(folder)
    await kept.add({ atMs, services: new Map([['web', added === 0 ? sums('old', 10, 20) : sums('new', 10, 400)]]) })
    await kept.rollUp(atMs)
    added += 10
    assert.equal(totalOf((await read(folder, atMs)).tasks).counts.requests, added)
  }
  await new KeptFigures(folder).rollUp(START_MS + 3.1 * HOUR_MS)
  const { tasks, series, hour, paths } = await read(folder, START_MS + 5 * 24 * HOUR_MS, '7d')
  const old = tasks.find(({ key }) => key === 'old')?.counts
  assert.equal(old?.requests, 10)
  assert.ok(Math.abs((percentileMs(old.times, 0.95) ?? 0) - 20) <= 2)
  assert.equal(totalOf(series.flatMap(point => point ?? [])).counts.requests, added)
  assert.deepEqual([hour, paths], [[], []])
  assert.deepEqual((await read(folder, START_MS + 15 * 24 * HOUR_MS)).tasks, [])
})

test('1,000 services with endless paths fit a slot, at the cost of paths', async t => {
  const folder = newFolder(t)
  const kept = new KeptFigures(folder)
  const id = (number: number): string => String(number).padStart(25, '0')
  for (let step = 0; step < 7; step++) {
    const paths = Array.from({ length: 20 }, (_, at) => `/${step}/${at}`)
    const services = new Map(Array.from({ length: 1000 }, (_, at) => [id(at), sums(id(at), 5, 50, paths)] as const))
    await kept.add({ atMs: START_MS + step * HOUR.stepMs, services })
  }
  assert.ok(statSync(join(folder, HOUR.file)).size <= 7 * SLOT_BYTES)
  const last = await read(folder, START_MS + 70_000, '1h', id(999))
  assert.deepEqual([totalOf(last.tasks).counts.requests, last.isIncomplete, last.paths], [35, false, []])
  assert.equal((await read(folder, START_MS + 70_000, '1h', id(0))).paths.length, PATHS_MAX)
})

test('a step with more services than fit says so', async t => {
  const folder = newFolder(t)
  const services = new Map(Array.from({ length: 5000 }, (_, at) => [`s${at}`, sums('task', 5, 50)] as const))
  await new KeptFigures(folder).add({ atMs: START_MS, services })
  assert.equal((await read(folder, START_MS)).isIncomplete, true)
})

test('a torn line and an earlier round of the ring are gaps', async t => {
  const folder = newFolder(t)
  const kept = new KeptFigures(folder)
  const services = new Map([['web', sums('task', 1, 50)]])
  for (const atMs of [START_MS, START_MS + HOUR.stepMs, START_MS + 2 * HOUR.stepMs]) await kept.add({ atMs, services })
  const file = openSync(join(folder, HOUR.file), 'r+')
  writeSync(file, '\0\0\0', 2 * SLOT_BYTES + 40)
  closeSync(file)
  await kept.add({ atMs: START_MS + HOUR_MS, services })
  const { hour } = await read(folder, START_MS + HOUR_MS)
  assert.equal(totalOf(hour.flatMap(point => point ?? [])).counts.requests, 1)
  assert.equal(totalOf((await read(folder, START_MS + HOUR_MS)).tasks).counts.requests, 2)
})

test("of PostgreSQL's process titles, only the addresses of sessions that wait for a lock are kept", () => {
  const titles = [
    'postgres: shop shop 10.0.1.5(40112) SELECT waiting\0\0\0',
    'postgres: 15/main: shop shop 10.0.1.5(40114) ALTER TABLE waiting   ',
    'postgres: shop shop [local] LOCK TABLE waiting',
    'postgres: shop shop 10.0.1.6(40116) idle in transaction',
    'postgres: shop shop 10.0.1.6(40118) COMMIT waiting for 0/3000148',
    'postgres: startup recovering 000000010000000000000003 waiting',
    'sh\0-c\0echo waiting',
  ]
  assert.deepEqual(lockWaitsIn(titles, 10_000), [
    { key: '10.0.1.5', waitedMs: 20_000 },
    { key: '', waitedMs: 10_000 },
  ])
})
