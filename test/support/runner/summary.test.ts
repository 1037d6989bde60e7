import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeRun, describeSuite, type Outcome } from './summary.ts'
import type { FileResult } from './test-result.ts'

const file = (name: string, more: Partial<FileResult> = {}): FileResult => ({
  file: name,
  seconds: 1,
  passed: 2,
  skipped: [],
  failures: [],
  ...more,
})
const failure = { test: 'it adds', place: 'src/a.test.ts:3', error: ['1 !== 2'] }
const outcome = (more: Partial<Outcome>): Outcome => ({
  title: 'unit tests',
  passed: 2,
  failures: [],
  flaky: [],
  ...more,
})

test('a suite ends with its counts, its slowest files and the tests that were skipped for a reason', () => {
  const files = [file('a', { skipped: [{ test: 'it mounts', reason: 'needs root' }] }), file('b', { seconds: 12.34 })]
  assert.deepEqual(describeSuite({ name: 'unit tests', seconds: 13.4, files, flaky: [] }), [
    'ok   unit tests: 4 passed, 0 failed in 13 s',
    '  slow 12.3 s b',
    '  slow 1.0 s a',
    'skipped: it mounts: needs root',
  ])
})

test('the last line of a run has the counts, and nothing stands before it when all is well', () => {
  assert.deepEqual(describeRun([outcome({}), outcome({ passed: 1 })]), ['3 passed, 0 failed'])
})

test('the end of a run names what failed twice before what failed once, and repeats no error', () => {
  const flaky = [{ file: 'b', first: file('b', { failures: [{ ...failure, test: 'it waits' }] }) }]
  const failures = [failure, { ...failure, test: 'it subtracts' }]
  assert.deepEqual(describeRun([outcome({ flaky }), outcome({ title: 'end to end', failures })]), [
    'what failed:',
    'FAIL end to end',
    '- it adds (src/a.test.ts:3)',
    '    1 !== 2',
    '- it subtracts (src/a.test.ts:3)',
    '    the same',
    'FLAKY b: known to be so, and passed at the second try; at first:',
    '- it waits (src/a.test.ts:3)',
    '    1 !== 2',
    'failed: it adds; it subtracts',
    '4 passed, 2 failed',
  ])
})

test('a long difference is cut to the lines that differ', () => {
  const error = ['Expected values to be equal:', ...Array<string>(9).fill('  same'), '+ 2', '- 3']
  assert.deepEqual(describeRun([outcome({ failures: [{ ...failure, error }] })]).slice(3, 7), [
    '    Expected values to be equal:',
    '    + 2',
    '    - 3',
    '    … 9 more lines',
  ])
})
