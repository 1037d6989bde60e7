import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { readLanding, type Git } from './landing.ts'

const HOUR = 3600

function repository(t: TestContext): { git: Git; commit: (file: string, hour: number) => void; folder: string } {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-landing-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const env = { PATH: process.env['PATH'], GIT_COMMITTER_DATE: '' }
  const git: Git = (...args) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      cwd: folder,
      env,
      encoding: 'utf8',
      stdio: 'pipe',
    })
  const commit = (file: string, hour: number): void => {
    env.GIT_COMMITTER_DATE = `${1_700_000_000 + hour * HOUR} +0000`
    writeFileSync(join(folder, file), `${hour}`)
    git('add', '.')
    git('commit', '-m', file)
  }
  return { git, commit, folder }
}

test('the change is what CI_BASE lacks, else what main lacks, else the last hours; the newest first', t => {
  const { git, commit, folder } = repository(t)
  git('init', '-b', 'main')
  commit('old', 0)
  commit('noon', 10)
  commit('café menu', 12)
  const changed = (base?: string): readonly string[] => readLanding(git, base, 0).changed
  assert.deepEqual(changed(), ['café menu', 'noon'])
  assert.deepEqual(changed('HEAD~1'), ['café menu'])
  git('checkout', '-b', 'work')
  writeFileSync(join(folder, 'first'), 'not added')
  assert.deepEqual(changed(), ['first'])
  commit('first', 13)
  commit('second', 99)
  assert.deepEqual(changed(), ['second', 'first'])
  writeFileSync(join(folder, 'old'), 'not committed')
  assert.deepEqual(changed(), ['old', 'second', 'first'])
  assert.throws(() => changed('nothing'), /CI_BASE is "nothing", which is no commit/)
})

test('on main, a merge is one change, however recent the commits around it are', t => {
  const { git, commit } = repository(t)
  git('init', '-b', 'main')
  commit('landed', 10)
  git('checkout', '-b', 'work')
  commit('merged', 11)
  git('checkout', 'main')
  git('merge', '--no-ff', '-m', 'Merge', 'work')
  assert.deepEqual(readLanding(git, undefined, 0).changed, ['merged'])
  commit('later', 12)
  assert.deepEqual(readLanding(git, undefined, 0).changed, ['later'])
})

test('a test on hosts that was only moved is no change, though its imports were rewritten', t => {
  const { git, commit, folder } = repository(t)
  const write = (name: string, up: string, body: string): void =>
    writeFileSync(join(folder, `test/hosts/${name}.test.ts`), `import { run } from '${up}lab.ts'\n${body.repeat(5)}`)
  git('init', '-b', 'main')
  mkdirSync(join(folder, 'test/hosts/sub'), { recursive: true })
  write('moved', '../', 'run(1)\n')
  write('edited', '../', 'run(2)\n')
  commit('other', 0)
  git('mv', 'test/hosts/moved.test.ts', 'test/hosts/edited.test.ts', 'test/hosts/sub')
  write('sub/moved', '../../', 'run(1)\n')
  write('sub/edited', '../../', 'run(2)\nrun(3)\n')
  assert.deepEqual(readLanding(git, 'HEAD', 0).changed, ['test/hosts/sub/edited.test.ts'])
  commit('other', 0)
  assert.deepEqual(readLanding(git, 'HEAD~1', 0).changed, ['test/hosts/sub/edited.test.ts'])
})

test('without a history nothing counts as changed, and the clock turns the rotation', t => {
  const { changed, rotation } = readLanding(repository(t).git, undefined, 7 * HOUR + 5)
  assert.deepEqual({ changed, rotation }, { changed: [], rotation: 7 })
})
