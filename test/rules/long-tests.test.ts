import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { testsOfPath } from '../support/runner/choose-long-tests.ts'
import { KNOWN_FLAKY } from '../support/runner/exceptions.ts'
import { LONG_TESTS } from '../support/runner/long-tests.ts'
import { listTestFiles } from '../support/runner/test-files.ts'

const TABLE = 'test/support/runner/long-tests.ts'
const FLAKY_MAX = 5

const pathsBelow = (...folders: readonly string[]): readonly string[] =>
  folders
    .flatMap(folder => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => join(folder, name)))
    .filter(path => !/\/(dist|node_modules)\//.test(path))

test('every long test, and no other, has one row in the table', () => {
  const files = listTestFiles().filter(file => /^test\/hosts\/(long|machines|upgrade)\//.test(file))
  assert.deepEqual(LONG_TESTS.map(({ file }) => file).sort(), files, `add a row to ${TABLE}, or remove one`)
})

test('the table of long tests names paths that exist', () => {
  const paths = [...readdirSync('.'), ...pathsBelow('src', 'agent', 'manager', 'proto', 'deploy', 'test', 'docs')]
  const prefixes = new Set(LONG_TESTS.flatMap(({ covers }) => covers))
  assert.deepEqual(
    [...prefixes].filter(prefix => !paths.some(path => path.startsWith(prefix))),
    [],
  )
})

test('a change to any source file makes a landing run a long test', () => {
  const sources = pathsBelow('src', 'agent', 'manager', 'proto').filter(path =>
    /(?<!\.test)\.(tsx?|c|h|proto|lua|sh)$/.test(path),
  )
  assert.deepEqual(
    sources.filter(path => testsOfPath(LONG_TESTS, path).length === 0),
    [],
    `name these in a row of ${TABLE}`,
  )
})

test('few files are known to be flaky, and they exist', () => {
  const [known, files] = [Object.keys(KNOWN_FLAKY), listTestFiles()]
  assert.ok(known.length <= FLAKY_MAX, 'mend one before you add another')
  assert.deepEqual(
    known.filter(file => !files.includes(file)),
    [],
  )
})
