import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { chooseLongTests, foldersOfPath } from '../support/runner/choose-long-tests.ts'
import { LANDING_BUDGET } from '../support/runner/ci.ts'
import { KNOWN_FLAKY } from '../support/runner/exceptions.ts'
import { GUARDS, LONG_TESTS, TEST_FOLDERS } from '../support/runner/long-tests.ts'
import { queueOf } from '../support/runner/side-by-side.ts'
import { listTestFiles } from '../support/runner/test-files.ts'

const TABLE = 'test/support/runner/long-tests.ts'
const FLAKY_MAX = 5
/** Half of the six hours after which GitHub ends a job. */
const FOLDER_SECONDS_MAX = 3 * 3600

const pathsBelow = (...folders: readonly string[]): readonly string[] =>
  folders
    .flatMap(folder => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => join(folder, name)))
    .filter(path => !/\/(dist|node_modules)\//.test(path))

const chosenFor = (changed: readonly string[]): readonly string[] =>
  chooseLongTests(TEST_FOLDERS, { source: '', changed, rotation: 0 }, LANDING_BUDGET).covering.map(({ file }) => file)

test('every long test, and no other, is in the table once, with its seconds', () => {
  const files = listTestFiles().filter(file => /^test\/hosts\/(long|machines|upgrade)\//.test(file))
  assert.deepEqual(LONG_TESTS.map(({ file }) => file).sort(), files, `update the folder's row in ${TABLE}`)
  assert.ok(LONG_TESTS.every(({ seconds }) => seconds > 0))
})

test('the table of long tests names paths that exist', () => {
  const paths = TEST_FOLDERS.flatMap(({ covers, related }) => [...covers, ...related])
  assert.deepEqual(
    paths.filter(path => !existsSync(path.replace(/\*$/, ''))),
    [],
  )
})

test('a change to a feature runs the folder of its name and its related tests', () => {
  for (const name of readdirSync('src/features').filter(each => !each.includes('.'))) {
    const folder = TEST_FOLDERS.find(({ path }) => path === `test/hosts/long/${name}`)
    assert.ok(folder !== undefined, `${name} has no row in ${TABLE}`)
    const expected = [...folder.tests.map(({ file }) => file), ...folder.related]
    assert.deepEqual(new Set(chosenFor([`src/features/${name}/model.ts`])), new Set(expected))
  }
})

test('a change to a guarded source runs all tests that guard it', () => {
  for (const [source, starts] of Object.entries(GUARDS)) {
    assert.ok(existsSync(source), source)
    for (const start of starts) {
      const guards = LONG_TESTS.filter(({ file }) => file.startsWith(`test/hosts/${start}`))
      assert.ok(guards.length > 0 && guards.every(({ file }) => chosenFor([source]).includes(file)), start)
    }
  }
})

test('a change to a source that touches the files of cgroups runs the test on version 2', () => {
  const signs = [
    /\bcgroups\.(read|write|writeSlowly|filePath|create|remove)\(/,
    /\/sys\/fs\/cgroup[/%]|\bcgroup\.(procs|threads|freeze)\b/,
    /'(cpu|memory|pids|io)\.(stat|max|events|weight)'/,
  ]
  const sources = pathsBelow('src', 'agent', 'manager')
    .filter(path => /(?<!\.test)\.(ts|c|sh)$/.test(path))
    .filter(path => signs.some(sign => sign.test(readFileSync(path, 'utf8'))))
  assert.ok(sources.includes('agent/kernel/linux/linux-cgroups.ts'))
  assert.deepEqual(
    sources.filter(path => !GUARDS[path]?.includes('machines/cgroups')),
    [],
    `add these to CGROUP_SOURCES in ${TABLE}, and cover them in that test`,
  )
})

test('long tests that may run side by side have labs of different names', () => {
  const queues = new Map<string, string>()
  for (const { file } of LONG_TESTS)
    for (const [, name = ''] of readFileSync(file, 'utf8').matchAll(
      /(?:[A-Z]\w*\.(?:up|start)\(|LAB = |NAME = )'([a-z]\w+)'/g,
    )) {
      assert.equal(queues.get(name) ?? queueOf(file), queueOf(file), `${file} shares the lab ${name}`)
      queues.set(name, queueOf(file))
    }
})

test('a landing that changes all other sources has time for the first test of each folder', () => {
  const changed = pathsBelow('src', 'agent', 'manager', 'proto', 'deploy').filter(path => !(path in GUARDS))
  const chosen = chosenFor(changed).slice(0, TEST_FOLDERS.length)
  assert.deepEqual(new Set(chosen), new Set(TEST_FOLDERS.map(({ tests }) => tests[0]?.file)))
})

test('a change to any source file makes a landing run a long test', () => {
  const sources = pathsBelow('src', 'agent', 'manager', 'proto').filter(path =>
    /(?<!\.test)\.(tsx?|c|h|proto|lua|sh)$/.test(path),
  )
  assert.deepEqual(
    sources.filter(path => foldersOfPath(TEST_FOLDERS, path).covering.length === 0),
    [],
    `name these in a row of ${TABLE}`,
  )
})

test('each folder fits into one job of the nightly workflow', () => {
  for (const { path, tests } of TEST_FOLDERS)
    assert.ok(tests.reduce((sum, { seconds }) => sum + seconds, 0) <= FOLDER_SECONDS_MAX, `split ${path}`)
})

test('few files are known to be flaky, and they exist', () => {
  const [known, files] = [Object.keys(KNOWN_FLAKY), listTestFiles()]
  assert.ok(known.length <= FLAKY_MAX, 'mend one before you add another')
  assert.deepEqual(
    known.filter(file => !files.includes(file)),
    [],
  )
})
