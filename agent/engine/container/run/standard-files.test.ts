import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readFile, readlink, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { makeStandardFiles, standardFilesBytes } from './standard-files.ts'

async function rootOf(t: TestContext): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'standard-files-'))
  t.after(() => rm(root, { recursive: true, force: true }))
  return root
}

test('a new root gets the standard files once', async t => {
  const root = await rootOf(t)
  for (let times = 0; times < 2; times++) makeStandardFiles(root)
  assert.equal(await readFile(join(root, '.dockerenv'), 'utf8'), '')
  assert.equal(await readlink(join(root, 'etc/mtab')), '/proc/mounts')
  assert.equal(standardFilesBytes(root), 12)
})

test('existing files of the image stay, and links do not lead out of the root', async t => {
  const root = await rootOf(t)
  await mkdir(join(root, 'data'))
  await symlink('/data', join(root, 'etc'))
  await writeFile(join(root, 'data/mtab'), 'own')
  await symlink('/nonexistent/outside', join(root, '.dockerenv'))
  makeStandardFiles(root)
  assert.equal(await readFile(join(root, 'data/mtab'), 'utf8'), 'own')
  assert.equal(standardFilesBytes(root), 0)
})
