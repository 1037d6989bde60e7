import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { CrashHistory, isLastingLoop, isReportedCrash } from './crash-history.ts'

test('one crash does not revive a crash loop that has ended', () => {
  const history = new CrashHistory()
  const loopsAfterCrash = (atS: number): boolean => {
    history.record(make('Task', { serviceId: 's', slot: 1, status: { state: 'failed', appliedAtMs: atS * 1000 } }))
    return isLastingLoop(history.of('s')?.get('1') ?? assert.fail(), atS * 1000)
  }
  assert.deepEqual([10, 30, 50, 250].map(loopsAfterCrash), [false, false, true, false])
})

test('an exit with status 0 before a long restart delay is a periodic job, and no crash', () => {
  const exit = (delayNs: number) =>
    make('Task', {
      spec: { restart: { condition: 'any', delayNs } },
      status: { state: 'complete', appliedAtMs: 1_000 },
    })
  const reported = [5e9, 60e9].map(delayNs => isReportedCrash(make('Service', {}), exit(delayNs)))
  assert.deepEqual(reported, [true, false])
})

test('a crash from a clock that was ahead is forgotten', () => {
  const history = new CrashHistory()
  history.record(make('Task', { serviceId: 's', slot: 1, status: { state: 'failed', appliedAtMs: 86_400_000 } }))
  history.prune(0)
  assert.ok(history.isEmpty)
})
