import assert from 'node:assert/strict'
import { appendFile, lstat, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { hasChangedData } from './changed-data.ts'

/** Appends to a file of a volume, and says whether that counts as a change of data. */
async function append(t: TestContext, name: string, content: string): Promise<boolean> {
  const source = await mkdtemp(join(tmpdir(), 'shoal-data-'))
  t.after(async () => rm(source, { recursive: true }))
  const file = join(source, name)
  await mkdir(dirname(file), { recursive: true })
  await writeFile(file, '')
  const created = await Promise.all([file, dirname(file), source].map(async path => lstat(path)))
  const sinceMs = Math.max(...created.map(({ ctimeMs }) => ctimeMs)) + 1
  assert.equal(await hasChangedData([{ source, target: '/config' }], sinceMs), false)
  while ((await lstat(file)).ctimeMs < sinceMs) await appendFile(file, content)
  return hasChangedData([{ source, target: '/config' }], sinceMs)
}

test('lines in a log are no change of data', async t => {
  for (const name of ['app.log', 'logs/sonarr.txt', 'log/nginx/current', 'error.log.1'])
    assert.equal(await append(t, name, 'cannot bind\n'), false, name)
})

test('other files are data, and so is a binary file that is named like a log', async t => {
  for (const name of ['rows.csv', 'catalog/items', 'blog.txt']) assert.equal(await append(t, name, '1,a\n'), true, name)
  assert.equal(await append(t, 'leveldb/000003.log', '\x01\0key\n'), true)
})

test('a volume that cannot be read counts as changed', async () => {
  assert.equal(await hasChangedData([{ source: '/nonexistent/volume', target: '/data' }], 0), true)
})
