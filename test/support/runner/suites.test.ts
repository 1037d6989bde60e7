import assert from 'node:assert/strict'
import { test } from 'node:test'
import { narrow, suitesOf, type SuiteName } from './suites.ts'
import { builtFile, listTestFiles } from './test-files.ts'
import { newTraces, readMounts } from './traces.ts'

test('every test file of the repository is in exactly one suite', () => {
  const files = listTestFiles()
  const suites = Object.values(suitesOf(files))
  assert.deepEqual(suites.flatMap(suite => suite.files).sort(), [...files].sort())
  assert.ok(suites.every(suite => suite.files.length > 0))
})

test('a test file belongs to the suite of its folder', () => {
  const suiteOf = (file: string): string | undefined =>
    Object.entries(suitesOf([file])).find(([, { files }]) => files.length > 0)?.[0]
  const expected: Readonly<Record<string, SuiteName>> = {
    'manager/raft-ts/src/raft.test.ts': 'unit',
    'test/simulation/history/check.test.ts': 'contracts',
    'test/hosts/tour.test.ts': 'tour',
    'test/simulation/core/core.test.ts': 'simulation',
    'test/hosts/end-to-end/build.test.ts': 'end-to-end',
    'test/hosts/long/compose/stacks.test.ts': 'long',
    'test/hosts/machines/cluster.test.ts': 'machines',
    'test/hosts/upgrade/rolling.test.ts': 'upgrade',
  }
  for (const [file, suite] of Object.entries(expected)) assert.equal(suiteOf(file), suite, file)
})

test('words choose the files with one of them in their names', () => {
  const suite = { name: 'unit tests', files: ['src/a.test.ts', 'src/b.test.ts', 'agent/c.test.ts'], concurrency: 1 }
  assert.deepEqual(narrow(suite, ['agent', 'b.']).files, ['src/b.test.ts', 'agent/c.test.ts'])
  assert.equal(narrow(suite, []), suite)
})

test('the compiled file of a source is found, also in the package of the Raft core', () => {
  assert.equal(builtFile('src/base/a.test.ts'), 'dist/src/base/a.test.js')
  assert.equal(builtFile('manager/raft-ts/src/a.test.ts'), 'manager/raft-ts/dist/src/a.test.js')
})

test('only traces that were not there before count, each as often as it has come up', () => {
  assert.deepEqual(newTraces(['mount /a', 'process x'], ['process x', 'process x', 'mount /b']), [
    'process x',
    'mount /b',
  ])
  const table = 'overlay /merged overlay rw 0 0\nproc /proc proc rw 0 0\nnsfs /run/netns/h1 nsfs rw 0 0\n'
  assert.deepEqual(readMounts(table), ['mount /merged', 'mount /run/netns/h1'])
})
