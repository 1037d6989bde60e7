import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { formBatches, splitBatch } from './batches.ts'
import { readFileRun } from './test-result.ts'

const GOOD = "test('works', () => {})"

/** Runs a file for each text in one real process. @returns "PASSED/FAILED" for each */
function runBatch(...texts: readonly string[]): readonly string[] {
  const cwd = mkdtempSync(join(tmpdir(), 'shoal-batch-'))
  const files = texts.map((_, at) => `${at}.mjs`)
  mkdirSync(join(cwd, 'dist'))
  for (const [at, text] of texts.entries())
    writeFileSync(join(cwd, `dist/${at}.mjs`), `import { after, test } from 'node:test'\n${text}`)
  const args = [`--test-reporter=${import.meta.resolve('./reporter.js')}`, join(import.meta.dirname, 'batch-main.js')]
  const { status, stdout } = spawnSync(process.execPath, [...args, ...files], { cwd, encoding: 'utf8', env: {} })
  rmSync(cwd, { recursive: true })
  const run = { file: '', seconds: 0, fault: status === 0 ? undefined : 'failed', results: stdout, output: '' }
  return splitBatch(files, run)
    .map(readFileRun)
    .map(({ passed, failures }) => `${passed}/${failures.length}`)
}

test('in a shared process, a failed test, a failure to load and an empty file count against their own file', () => {
  const results = runBatch(GOOD, `${GOOD}; test('fails', () => { throw 1 })`, 'throw new Error()', '', GOOD)
  assert.deepEqual(results, ['1/0', '1/1', '0/1', '0/1', '1/0'])
})

test('a shared process fails if it exits early, rejects a promise unhandled, or has a failing hook', () => {
  const faults = ['process.exit(0)', 'void Promise.reject(new Error())'].map(code => `test('x', () => ${code})`)
  for (const fault of [...faults, `${GOOD}; after(() => { throw new Error() })`])
    assert.match(runBatch(fault, GOOD).join(), /\/1/, fault)
})

test('a file whose hooks would affect other files gets its own process', () => {
  const read = (file: string): string => (file === 'b' ? 'beforeEach(reset)' : GOOD)
  assert.deepEqual(formBatches(['a', 'b', 'c'], read), [['a', 'c'], ['b']])
})
