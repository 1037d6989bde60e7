import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseLongTests, describeChoice, nameOf } from './choose-long-tests.ts'
import type { LongTest } from './long-tests.ts'

const row = (name: string, covers: string, seconds = 10): LongTest => ({
  file: `test/hosts/long/${name}.test.ts`,
  seconds,
  covers: covers.split(' '),
})
const TESTS = [
  row('a', 'agent manager/raft'),
  row('b', 'manager/raft', 30),
  row('c', 'manager/raft', 20),
  row('d', 'agent/network'),
  row('e', 'src docs/guide/tutorial.md'),
]

/** The names of the covering tests, of those left out, and of the rotation. */
function choose(changed: readonly string[], { seconds = 100, rotationSeconds = 100, rotation = 0 } = {}): string {
  const choice = chooseLongTests(TESTS, { source: '', changed, rotation }, { seconds, rotationSeconds })
  return [choice.covering, choice.leftOut, choice.rotating]
    .map(tests => tests.map(({ file }) => nameOf(file)).join(''))
    .join('|')
}

test('tests whose main subject has changed come first, then others that cover it, then the rotation', () => {
  assert.equal(choose(['manager/raft/vote.ts']), 'cba||de')
  assert.equal(choose(['agent/network/dns.ts']), 'da||bce')
})

test('each changed file gets a test before any gets a second', () => {
  assert.equal(choose(['manager/raft/vote.ts', 'src/a.ts'], { seconds: 40, rotationSeconds: 0 }), 'cea|b|')
})

test('the test that is closest to most files comes first, and edited tests follow the closest ones', () => {
  const changed = ['test/hosts/long/b.test.ts', 'src/a.ts', 'agent/network/dns.ts', 'agent/network/routes.ts']
  assert.equal(choose(changed), 'deba||c')
})

test('a changed long test runs, and unit tests and pages choose none unless a row names them', () => {
  const covering = (path: string): string | undefined => choose([path]).split('|')[0]
  assert.equal(covering('test/hosts/long/b.test.ts'), 'b')
  assert.equal(covering('test/hosts/long/b/cases.ts'), 'b')
  assert.equal(covering('manager/raft/vote.test.ts'), '')
  assert.equal(covering('manager/raft/README.md'), '')
  assert.equal(covering('docs/guide/tutorial.md'), 'e')
})

test('the rotation has the time that covering tests leave, and reaches every test', () => {
  assert.equal(choose(['src/a.ts'], { rotationSeconds: 20, rotation: 3 }), 'e||d')
  const ran = [5, 6, 7, 8, 9].map(rotation => choose([], { rotationSeconds: 30, rotation }).charAt(2))
  assert.deepEqual(ran, ['a', 'b', 'c', 'd', 'e'])
})

test('the log names covering tests that did not fit', () => {
  const landing = { source: 'since main', changed: ['manager/raft/vote.ts'], rotation: 0 }
  assert.deepEqual(describeChoice(landing, chooseLongTests(TESTS, landing, { seconds: 30, rotationSeconds: 0 })), [
    'changed files: 1, since main',
    'tests that cover them (30 s): c a',
    'tests that cover them too, but do not fit (30 s): b',
  ])
})
