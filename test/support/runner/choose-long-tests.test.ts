import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseLongTests, describeChoice, nameOf } from './choose-long-tests.ts'
import { row } from './long-tests.ts'

const FOLDERS = [
  row('long/raft', { covers: 'manager/raft', tests: 'a:10 b:30', related: 'upgrade/f' }),
  row('long/services', { covers: 'manager agent/*', tests: 'c:20 d:10' }),
  row('upgrade', { covers: 'proto docs/guide/upgrade.md', tests: 'e:10 f:10' }),
]

/** The names of the edited and covering tests, of those left out, and of the rotation. */
function choose(changed: readonly string[], { seconds = 100, rotationSeconds = 100, rotation = 0 } = {}): string {
  const choice = chooseLongTests(FOLDERS, { source: '', changed, rotation }, { seconds, rotationSeconds })
  return [[...choice.edited, ...choice.covering], choice.leftOut, choice.rotating]
    .map(tests => tests.map(({ file }) => nameOf(file).at(-1)).join(''))
    .join('|')
}

test('the closest folder and its related tests come before the rest of a wider folder', () => {
  assert.equal(choose(['manager/raft/vote.ts']), 'acfbd||e')
  assert.equal(choose(['manager/raft-ts/vote.ts']), 'cd||aebf')
})

test('each folder gets a test before any gets a second', () => {
  assert.equal(choose(['manager/raft/vote.ts', 'proto/a.proto'], { seconds: 40 }), 'aec|fbd|')
})

test('the folder that is closest to most files comes first, after the edited tests', () => {
  assert.equal(choose(['test/hosts/long/raft/b.test.ts', 'proto/a.proto', 'agent/a.ts', 'agent/b.ts']), 'bcedf||a')
})

test('an edited test runs although there is no time for it', () => {
  const changed = ['test/hosts/long/raft/b.test.ts', 'proto/a.proto']
  assert.equal(choose(changed, { seconds: 20, rotationSeconds: 20 }), 'b|ef|')
})

test('a changed long test runs, and unit tests and pages choose none unless a row names them', () => {
  const covering = (path: string): string | undefined => choose([path]).split('|')[0]
  assert.equal(covering('test/hosts/long/raft/b.test.ts'), 'b')
  assert.equal(covering('test/hosts/long/raft/b/cases.ts'), 'abf')
  assert.equal(covering('manager/raft/vote.test.ts'), '')
  assert.equal(covering('manager/raft/README.md'), '')
  assert.equal(covering('agent/network/dns.ts'), '')
  assert.equal(covering('docs/guide/upgrade.md'), 'ef')
})

test('the rotation has the time that covering tests leave, and reaches every test', () => {
  assert.equal(choose(['proto/a.proto'], { rotationSeconds: 30, rotation: 3 }), 'ef||d')
  const ran = [6, 7, 8, 9, 10, 11].map(rotation => choose([], { rotationSeconds: 30, rotation }).charAt(2))
  assert.equal(ran.join(''), 'acebdf')
})

test('the log names covering tests that did not fit', () => {
  const landing = { source: 'since main', changed: ['manager/loop.ts'], rotation: 0 }
  assert.deepEqual(describeChoice(landing, chooseLongTests(FOLDERS, landing, { seconds: 20, rotationSeconds: 0 })), [
    'changed files: 1, since main',
    'tests that cover them (20 s): services/c',
    'tests that cover them too, but do not fit (10 s): services/d',
  ])
})
