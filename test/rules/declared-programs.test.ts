/** `npm start` and `npm test` see only the programs that their setup declares. */
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { PROGRAMS } from '../../src/base/host-needs.ts'

const SYSTEM_PATH = '/usr/sbin:/usr/bin:/sbin:/bin'
const top = mkdtempSync(join(tmpdir(), 'shoal-declared-'))
after(() => rmSync(top, { recursive: true }))

/** A new folder with Node.js, npm, and scripts that print "mine". */
function ownFolder(...scripts: readonly string[]): string {
  const folder = mkdtempSync(join(top, 'own-'))
  symlinkSync(process.execPath, join(folder, 'node'))
  for (const name of ['npm', ...scripts]) writeFileSync(join(folder, name), '#!/bin/sh\necho mine\n', { mode: 0o755 })
  return folder
}

function declaredPath(env: Readonly<Record<string, string>>, checkout = '.'): string {
  const args = [join(checkout, 'deploy/setup/declared-path.sh'), mkdtempSync(join(top, 'links-'))]
  return execFileSync('/bin/bash', args, { env, encoding: 'utf8' }).trim()
}

const finds = (PATH: string, program: string): boolean =>
  spawnSync('/bin/sh', ['-c', `command -v ${program}`], { env: { PATH } }).status === 0

test('the declared programs are there, with those of their dependencies and of the essential packages', () => {
  const path = declaredPath({ CI: 'true', PATH: `${ownFolder('docker')}:${SYSTEM_PATH}` })
  for (const program of ['node', 'npm', 'getfattr', 'ip', 'cc', 'ld', 'openssl', 'sed', 'awk'])
    assert.ok(finds(path, program), program)
  for (const program of ['docker', 'setfacl', 'shellcheck', 'python3']) assert.ok(!finds(path, program), program)
})

test('an installed package that is no longer declared is hidden', () => {
  const checkout = join(top, 'checkout')
  const list = join(checkout, 'deploy/setup/packages.txt')
  mkdirSync(checkout)
  cpSync('deploy/setup', join(checkout, 'deploy/setup'), { recursive: true })
  writeFileSync(list, readFileSync(list, 'utf8').replace(/^attr .*\n/m, ''))
  const PATH = `${ownFolder()}:${SYSTEM_PATH}`
  assert.ok(finds(PATH, 'getfattr'))
  assert.ok(!finds(declaredPath({ CI: 'true', PATH }, checkout), 'getfattr'))
})

test("a user's own program keeps the whole PATH, and in CI takes the place of Debian's", () => {
  for (const program of ['crun', 'docker-credential-pass']) {
    const PATH = `${ownFolder(program)}:${SYSTEM_PATH}`
    assert.equal(declaredPath({ PATH }), PATH)
  }
  const path = declaredPath({ CI: 'true', PATH: `${ownFolder('crun')}:${SYSTEM_PATH}` })
  assert.equal(execFileSync(join(path, 'crun'), { encoding: 'utf8' }), 'mine\n')
})

test('without dpkg, PATH stays as it is', () => {
  const PATH = ownFolder()
  assert.equal(declaredPath({ CI: 'true', PATH }), PATH)
})

// The daemon looks for its programs in the system's folders, whatever PATH says.
test('the setup declares the programs that a host must have', () => {
  const path = declaredPath({ CI: 'true', PATH: `${ownFolder()}:${SYSTEM_PATH}` })
  for (const [name, { need }] of Object.entries(PROGRAMS))
    if (need === 'required' && !name.startsWith('lib')) assert.ok(finds(path, name), name)
})
