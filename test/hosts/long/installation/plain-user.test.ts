/** `npm test` on a fresh clone, for a user without root or a compiler. */
import assert from 'node:assert/strict'
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { run, type Output } from '../../../support/lab.ts'
import { AS_NOBODY, cloneForNobody } from '../../../support/plain-user.ts'

const RUN_MS = 1_200_000
const home = mkdtempSync(join(tmpdir(), 'shoal-user-'))

before(() => {
  chmodSync(home, 0o755)
  cloneForNobody(home)
})
after(() => rmSync(home, { recursive: true }))

/** `CC=false` stands for a missing compiler. */
const VARIABLES = [`HOME=${home}`, `PATH=${dirname(process.execPath)}:/usr/bin:/bin`, 'CC=false']

async function type(...words: readonly string[]): Promise<Output> {
  return run('env', [...AS_NOBODY, '-C', join(home, 'shoal'), ...VARIABLES, ...words], {
    timeoutMs: RUN_MS,
  })
}

test('without root and a compiler, npm test sets itself up, passes, and says what it left out', async () => {
  const { status, stdout, stderr } = await type('npm', 'test')
  assert.equal(status, 0, stdout.slice(-4000) + stderr)
  assert.match(stdout, /unit tests: \d+ of \d+ files/)
  assert.match(stdout, /^Left out .* run: sudo .*npm test\n {2}the tour with real containers$/m)
  assert.match(stdout, /^Left out .* Install gcc/m)
  assert.match(stdout, /\n\d{4} passed, 0 failed\n$/)
})

test('in CI, a test that is left out fails the run', async () => {
  const { status, stdout } = await type('CI=true', 'npm', 'test', '--', 'tour')
  assert.equal(status, 1)
  assert.match(stdout, /FAIL in CI, no test is left out/)
})
