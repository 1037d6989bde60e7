import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { readIgnoreFile } from './ignore-file.ts'

test('an ignore file works in any encoding, and an unclear one stops the build', async t => {
  const root = await mkdtemp(join(tmpdir(), 'shoal-ignored-'))
  t.after(() => rm(root, { recursive: true }))
  const rules = '# für alle\r\nsecret.txt\r\nmüll\r\n'
  for (const bytes of [Buffer.from(rules), Buffer.from(`\ufeff${rules}`, 'utf16le')]) {
    await writeFile(join(root, '.dockerignore'), bytes)
    const ignored = await readIgnoreFile(root, undefined)
    assert.deepEqual(
      ['secret.txt', 'müll', 'kept'].map(path => ignored.isIgnored(path)),
      [true, true, false],
    )
  }
  await writeFile(join(root, '.dockerignore'), Buffer.from(rules, 'latin1'))
  await assert.rejects(readIgnoreFile(root, undefined), {
    code: 'bad-context',
    message: /\.dockerignore:3:2: the byte 0xFC/,
  })
})
