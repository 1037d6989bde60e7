import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { ResponseVerdict, Task, TaskState } from '../../src/api/generated/objects.ts'
import type { ResponseSecond } from '../../src/api/generated/updates.ts'
import { analyzeUpdate, type Suspicion } from './analyze-update.ts'
import { ResponseCache } from './error-rate-analyzer.ts'

const task = (id: string, state: TaskState = 'running', specVersion = 1): Task =>
  make('Task', { id, specVersion, annotations: { name: id }, desiredState: 'running', status: { state } })

type Counts = readonly [total: number, errors: number, refused?: number]
/** The responses of one second: `task@node`, or a task on the only node. */
type Traffic = (atS: number) => Readonly<Record<string, Counts | undefined>>

/** The verdict after each second, for the new task `new`. */
function verdicts(seconds: number, traffic: Traffic, old: readonly Task[] = [task('old')]): readonly ResponseVerdict[] {
  const cache = new ResponseCache()
  const all: ResponseVerdict[] = []
  const history = new Map<string, ResponseSecond[]>()
  let suspicions: ReadonlyMap<string, Suspicion> = new Map()
  for (let atS = 0; atS < seconds; atS++) {
    for (const [key, [total, errors, refused = 0] = [0, 0]] of Object.entries(traffic(atS)))
      history.set(key, [...(history.get(key) ?? []), { ageS: atS, total, errors, refused }])
    for (const [key, sent] of history) {
      const seconds = sent.map(second => ({ ...second, ageS: atS - second.ageS }))
      cache.put(key, [{ task: key.replace(/@.*/, ''), seconds }], atS * 1000)
    }
    const service = make('Service', { updateStatus: { state: 'updating', responses: all.at(-1) } })
    const responses = cache.read(atS * 1000)
    const analyzed = analyzeUpdate({ service, fresh: [task('new')], old, responses, suspicions, nowMs: atS * 1000 })
    suspicions = analyzed.suspicions
    all.push(analyzed.verdict)
  }
  return all
}

const failsAt = (all: readonly ResponseVerdict[]): number => all.findIndex(({ failing }) => failing.length > 0)

test('a task whose responses are mostly errors is doubted at once, and fails after its warm-up', () => {
  const all = verdicts(15, () => ({ new: [10, 6], old: [10, 0] }))
  assert.deepEqual([all[0]?.doubted, failsAt(all)], [1, 10])
  assert.deepEqual(all.at(-1)?.failing, [{ taskId: 'new', total: 30, errors: 18 }])
  assert.equal(failsAt(verdicts(30, () => ({ new: [10, 5] }))), -1)
})

test('a warm-up that ends in time is no failure, and no longer holds the update', () => {
  const all = verdicts(20, atS => ({ new: [100, atS < 10 ? 100 : 0] }))
  assert.deepEqual([failsAt(all), all.at(-1)?.doubted], [-1, 0])
})

test('a task needs ten responses to fail, and a few errors hold the update for ten seconds', () => {
  assert.equal(failsAt(verdicts(60, atS => (atS % 5 === 0 ? { new: [1, 1] } : {}))), 45)
  const all = verdicts(12, atS => (atS === 0 ? { new: [20, 20] } : {}))
  assert.deepEqual([failsAt(all), all[9]?.doubted, all[10]?.doubted], [-1, 1, 0])
})

test('responses are added up over all nodes', () => {
  assert.equal(failsAt(verdicts(30, () => ({ 'new@a': [10, 10], 'new@b': [100, 0] }))), -1)
  assert.equal(failsAt(verdicts(30, atS => (atS % 5 === 0 ? { 'new@a': [2, 2], 'new@b': [2, 2] } : {}))), 10)
})

test('a task that does not listen yet has the listen timeout, and then its warm-up', () => {
  assert.equal(failsAt(verdicts(130, () => ({ new: [5, 5, 5] }))), 120)
  assert.equal(failsAt(verdicts(60, atS => ({ new: [5, atS < 45 ? 5 : 0, atS < 40 ? 5 : 0] }))), -1)
})

test('the new version is not blamed for what the old one does too', () => {
  assert.equal(failsAt(verdicts(30, atS => ({ new: [5, atS < 5 ? 0 : 5], old: [5, atS < 5 ? 0 : 5] }))), -1)
  const replaced: Traffic = atS => (atS === 0 ? { old: [5, 5] } : { new: [5, 5] })
  assert.equal(failsAt(verdicts(140, replaced, [task('old', 'shutdown')])), -1)
  assert.equal(failsAt(verdicts(30, () => ({ new: [5, 5] }), [task('old', 'failed')])), -1)
})

test('the broken tasks of a paused update do not excuse the next version', () => {
  const old = [task('good'), task('bad', 'running', 2)]
  assert.equal(failsAt(verdicts(15, () => ({ new: [5, 5], good: [5, 0], bad: [5, 5] }), old)), 10)
})
