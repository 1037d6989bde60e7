import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { BUILD_ID } from '../../src/base/build-id.ts'

const COMPILED = 'dist/src/base/build-id.js'

function temporaryFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-build-id-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return folder
}

/** Writes a tree with one source file, and returns its id. */
function stamp(root: string, source: string): string {
  for (const folder of ['agent', 'manager', 'src', 'dist/src/base']) mkdirSync(join(root, folder), { recursive: true })
  writeFileSync(join(root, 'src/main.ts'), source)
  writeFileSync(join(root, COMPILED), '')
  execFileSync(process.execPath, ['deploy/package/stamp.mjs', root])
  return /'(.*)'/.exec(readFileSync(join(root, COMPILED), 'utf8'))?.[1] ?? ''
}

test('the build has written its id', () => {
  assert.match(BUILD_ID, /^(src\.)?[0-9a-f]{8}(\.dirty)?$/)
})

test('without git, equal sources get equal ids, and others do not', t => {
  const id = stamp(temporaryFolder(t), 'one')
  assert.match(id, /^src\.[0-9a-f]{8}$/)
  assert.equal(stamp(temporaryFolder(t), 'one'), id)
  assert.notEqual(stamp(temporaryFolder(t), 'two'), id)
})

test('a checkout has the id of its commit, which a tree unpacked inside it does not take', t => {
  const root = temporaryFolder(t)
  const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false']
  const git = (...args: string[]): string => execFileSync('git', ['-C', root, ...identity, ...args]).toString()
  stamp(root, 'one')
  git('init', '-q')
  git('add', 'src')
  git('commit', '-qm', 'One')
  const commit = git('rev-parse', 'HEAD').slice(0, 8)
  assert.equal(stamp(root, 'one'), commit)
  assert.equal(stamp(root, 'two'), `${commit}.dirty`)
  assert.match(stamp(join(root, 'unpacked'), 'one'), /^src\./)
})
