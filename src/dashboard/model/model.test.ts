import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import {
  TASK_CURRENT,
  TASK_OUT_OF_MEMORY,
  TASK_WANTED,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from '../../api/dashboard/live.ts'
import { withGaps } from './chart-lines.ts'
import { ClusterState, foldRepeats } from './cluster-state.ts'
import { failureReason } from './health.ts'
import { lineFilter, mergeLines } from './log-lines.ts'
import { readSearch, searchPath } from './log-search.ts'
import { overviewOf, spareManagers } from './overview.ts'
import { specChanges } from './spec-changes.ts'
import { size } from './format.ts'

const NOW_MS = 10_000_000
const MIB = 2 ** 20
const LIVE = TASK_WANTED | TASK_CURRENT
const NODE: NodeRow = {
  ...{
    id: 'n',
    version: 1,
    name: 'tern',
    address: '',
    state: 'ready',
    message: '',
    updatedMs: 0,
    availability: 'active',
  },
  ...{ cpus: 4, memoryBytes: 1024 * MIB, platform: '', engineVersion: '', labels: {} },
}
const SERVICE: ServiceRow = {
  ...{ id: 's', version: 1, name: 'web', stack: '', image: 'web:1', mode: 'replicated', replicas: 1, ports: [] },
  reserved: { cpus: 0, memoryBytes: MIB },
  limit: { cpus: 0, memoryBytes: 256 * MIB },
  updateRule: { parallelism: 1, delayMs: 0, order: 'stop-first', failureAction: 'pause' },
}

function task(state: string, flags: number, agoS: number, error = ''): TaskRow {
  const atMs = NOW_MS - agoS * 1000
  return [`t${agoS}`, 's', 1, state === 'pending' ? '' : 'n', state, flags, atMs, atMs, error, 0, MIB]
}

function stateWith(...tasks: readonly TaskRow[]): ClusterState {
  const state = new ClusterState()
  state.apply({ reset: true, nodes: [NODE], services: [SERVICE], tasks })
  return state
}

function failures(...tasks: readonly TaskRow[]): readonly string[] {
  const slots = [...overviewOf(stateWith(...tasks), NOW_MS).slots.values()].filter(({ phase }) => phase === 'failed')
  return slots.flatMap(slot => slot.failures.map(failure => failureReason(failure, slot.service)))
}

test('a task counts as failing between its restarts, until it has run for a minute or its spec has changed', () => {
  const error = 'task: non-zero exit (137): out of memory: its node ran out of memory'
  const killed = [100, 90].map(agoS => task('failed', TASK_CURRENT | TASK_OUT_OF_MEMORY, agoS, error))
  const reason = 'Killed for memory: its node ran out of memory.'
  assert.deepEqual(failures(...killed, task('running', LIVE, 5)), [reason, reason])
  assert.deepEqual(failures(...killed, task('running', LIVE, 70)), [])
  assert.deepEqual(failures(task('failed', TASK_OUT_OF_MEMORY, 20), task('running', LIVE, 5)), [])
  assert.deepEqual(failures(task('failed', TASK_CURRENT, 9_000, 'exit 3')), ['Exit 3.'])
})

test('a task that has outlasted its failed successor counts as running', () => {
  const [summary] = overviewOf(stateWith(task('running', LIVE, 90), task('failed', 0, 5)), NOW_MS).services.values()
  assert.deepEqual([summary?.running, summary?.slots.map(({ phase }) => phase)], [1, ['running']])
})

test('a long range takes no history of another range and no single samples, and its chart has gaps', () => {
  const state = Object.assign(new ClusterState(), { range: '24h' as const })
  const samples = [0, 1, 287].map(step => [step * 300_000, step, 0] as const)
  state.apply({ load: { history: { cluster: samples }, range: '24h' } })
  state.apply({ load: { history: { cluster: [] }, latest: { cluster: [287 * 300_000 + 1, 9, 0] } } })
  assert.deepEqual(state.history.get('cluster'), samples)
  assert.deepEqual(
    withGaps(samples, ([atMs]) => atMs, 300_000).map(({ atMs, point }) => [atMs / 300_000, point?.[1]]),
    [
      [0, 0],
      [1, 1],
      [2, undefined],
      [287, 287],
    ],
  )
})

test('a search for text finds that text, whatever its characters', () => {
  const text = 'a.b*(c)[d]{1}|^$+?\\E &#%'
  const path = searchPath(readSearch(new URLSearchParams({ name: ' web ', text, period: 'constructor' })), NOW_MS)
  const query = new URL(path, 'http://shoal').searchParams
  assert.deepEqual([query.get('service'), query.get('since')], ['web', null])
  assert.equal(new RegExp(query.get('grep') ?? '').exec(`x${text}x`)?.[0], text)
})

test('ended tasks reserve nothing, and tasks of a node that is down do not count as running', () => {
  const state = stateWith(task('shutdown', 0, 50), task('running', LIVE, 5))
  assert.equal(overviewOf(state, NOW_MS).nodes.get('n')?.reservedBytes, MIB)
  assert.equal(overviewOf(state, NOW_MS).services.get('s')?.running, 1)
  state.apply({ nodes: [{ ...NODE, state: 'down' }] })
  assert.equal(overviewOf(state, NOW_MS).services.get('s')?.running, 0)
})

test('a reset replaces all rows, and samples extend a history within its hour', () => {
  const state = stateWith(task('running', LIVE, 5))
  state.apply({
    load: {
      history: {
        cluster: [
          [0, 1, 1],
          [NOW_MS - 1, 2, 2],
        ],
      },
    },
  })
  state.apply({ reset: true, nodes: [NODE], load: { latest: { cluster: [NOW_MS, 3, 3] } } })
  assert.deepEqual([state.tasks.size, state.history.get('cluster')?.map(([, cpus]) => cpus)], [0, [2, 3]])
})

test('the managers that may fail are those beyond a majority', () => {
  const spare = (...managers: readonly NodeRow['manager'][]): number =>
    spareManagers(managers.map(manager => ({ ...NODE, manager })))
  assert.deepEqual(
    [spare('leader'), spare('leader', 'reachable'), spare('leader', 'reachable', 'reachable')],
    [0, 0, 1],
  )
  assert.equal(spare('leader', 'unreachable', 'unreachable'), -1)
})

test('log lines are merged by time without colour codes, and filtered by words', () => {
  const lines = mergeLines([[2, 'a', 0, 'GET /Lamps 200']], [[1, 'b', 1, '\u001b[31mERROR\u001b[0m no (stock\r']])
  const texts = lines.map(([, , , text]) => text)
  assert.deepEqual(texts, ['ERROR no (stock', 'GET /Lamps 200'])
  for (const query of ['lamps get', '"/lamps 200"', '-(stock'])
    assert.deepEqual(texts.filter(lineFilter(query, 'info')), [texts[1]])
  assert.deepEqual(texts.filter(lineFilter('', 'warning')), [texts[0]])
})

test('changes of a spec name their paths, and lists their members', () => {
  assert.deepEqual(
    specChanges({ a: { Image: 'x:1', Env: ['A=1', 'B=2'], Zero: 0 } }, { a: { Image: 'x:2', Env: ['B=2'] } }),
    [
      { path: 'a.Image', before: 'x:1', after: 'x:2' },
      { path: 'a.Env', before: 'A=1' },
    ],
  )
})

test('events that repeat in a row are one line with their count', () => {
  const events = ['failed', 'failed', 'updated', 'failed'].map(text => ({ name: 'web', text }))
  assert.deepEqual(
    foldRepeats(events).map(({ text }) => text),
    ['failed, 2 times', 'updated', 'failed'],
  )
})

test('sizes have three digits, and no exponent', () => {
  assert.deepEqual([0, 1536, 1000 * MIB, -1].map(size), ['0 B', '1.5 KiB', '1000 MiB', '0 B'])
})

test("the page's first load is at most 90 kB compressed, and the terminal 100 kB more", () => {
  const compressed = (...files: readonly string[]): number =>
    files.reduce((sum, file) => sum + gzipSync(readFileSync(`dist/dashboard/page/${file}`)).length, 0)
  assert.ok(compressed('index.html', 'app.js', 'app.css', 'icon.svg') <= 90_000)
  assert.ok(compressed('terminal.html', 'terminal.js', 'terminal.css') <= 100_000)
})
