import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readEvent } from './reporter.ts'
import { readFileRun, type FileRun } from './test-result.ts'

const run = (more: Partial<FileRun>): FileRun => ({
  file: 'src/a.test.ts',
  seconds: 2,
  fault: undefined,
  results: '',
  output: '',
  ...more,
})

const failure = (cause: unknown, failureType = 'testCodeFailure'): object => ({ failureType, cause })

test('the reporter writes tests that ended, and leaves out suites and what else happens', () => {
  assert.deepEqual(readEvent({ type: 'test:pass', data: { name: 'adds' } }), { test: 'adds', kind: 'passed' })
  assert.deepEqual(readEvent({ type: 'test:pass', data: { name: 'mounts', skip: 'needs root' } }), {
    test: 'mounts',
    kind: 'skipped',
    reason: 'needs root',
  })
  for (const event of [
    { type: 'test:start', data: { name: 'adds' } },
    { type: 'test:pass', data: { name: 'sums', details: { type: 'suite' } } },
    { type: 'test:fail', data: { name: 'parent', details: { error: failure('1 subtest failed', 'subtestsFailed') } } },
  ])
    assert.equal(readEvent(event), undefined)
})

test('a failed assertion is reported with its difference, and with the actual value when its message lacks it', () => {
  const errorOf = (action: () => void): readonly string[] | undefined => {
    try {
      action()
    } catch (error) {
      return readEvent({ type: 'test:fail', data: { name: 'adds', details: { error: failure(error) } } })?.error
    }
    return undefined
  }
  assert.deepEqual(
    errorOf(() => assert.ok([3, 4].length > 2, 'too few')),
    ['too few', 'actual: false'],
  )
  const difference = errorOf(() => assert.deepEqual({ sum: 3 }, { sum: 4 }))
  assert.ok(difference?.some(line => /^\+ +sum: 3/.test(line)))
  assert.deepEqual(
    errorOf(() => {
      throw new Error('no answer', { cause: new Error('refused') })
    }),
    ['no answer', 'cause: refused'],
  )
})

test('a test file is read with what passed, failed and was skipped', () => {
  const results = [
    { test: 'adds', kind: 'passed' },
    { test: 'mounts', kind: 'skipped', reason: 'this kernel has WireGuard' },
    { test: 'divides', kind: 'failed', place: 'src/a.test.ts:7', error: ['by zero'] },
  ]
  assert.deepEqual(readFileRun(run({ results: results.map(result => `${JSON.stringify(result)}\n`).join('') })), {
    file: 'src/a.test.ts',
    seconds: 2,
    passed: 1,
    skipped: [{ test: 'mounts', reason: 'this kernel has WireGuard' }],
    failures: [{ test: 'divides', place: 'src/a.test.ts:7', error: ['by zero'] }],
  })
})

test('a test file that ends badly without a failed test is a failure with the end of its output', () => {
  const { failures } = readFileRun(run({ fault: 'ended with status 1', output: 'Cannot find module\n' }))
  assert.deepEqual(failures, [
    { test: 'src/a.test.ts ended with status 1', place: 'src/a.test.ts', error: ['Cannot find module'] },
  ])
})

test('an unexpected skip fails: of a test, of a whole suite, or by "todo"; so does a file without tests', () => {
  const events = [
    { type: 'test:pass', data: { name: 'builds', skip: 'needs buildx' } },
    { type: 'test:pass', data: { name: 'machines', skip: true, details: { type: 'suite' } } },
    { type: 'test:fail', data: { name: 'later', todo: true, details: { error: failure(new Error('no')) } } },
  ]
  const errorsOf = (results: string): readonly string[] => readFileRun(run({ results })).failures.flatMap(f => f.error)
  assert.deepEqual(errorsOf(events.map(event => JSON.stringify(readEvent(event))).join('\n')), [
    'unexpected skip: needs buildx',
    'unexpected skip: no reason given',
    'unexpected skip: marked as todo',
  ])
  assert.deepEqual(errorsOf(''), ['the file ended without running one'])
})
