import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { replaceFile, replaceFileFrom, replaceFileSync } from './replace-file.ts'

const bytesOf = (text: string): Readable => Readable.from([Buffer.from(text)])
const WAYS: Readonly<Record<string, (path: string, text: string) => Promise<void>>> = {
  replaceFile: (path, text) => replaceFile(path, text, { sync: true }),
  replaceFileSync: async (path, text) => replaceFileSync(path, text, { sync: true }),
  replaceFileFrom: (path, text) => replaceFileFrom(path, bytesOf(text), { sync: true }),
}

function oldFile(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-replace-'))
  t.after(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'file'), 'old')
  return join(folder, 'file')
}

function assertAlone(path: string, text: string): void {
  assert.deepEqual([readFileSync(path, 'utf8'), readdirSync(dirname(path))], [text, ['file']])
}

for (const [name, replace] of Object.entries(WAYS)) {
  test(`${name} leaves the new contents, for the owner alone`, async t => {
    const path = oldFile(t)
    await replace(path, 'new')
    assertAlone(path, 'new')
    assert.equal(statSync(path).mode & 0o777, 0o600)
  })

  test(`${name} leaves the old contents on a full disk`, async t => {
    const path = oldFile(t)
    symlinkSync('/dev/full', `${path}.new`)
    await assert.rejects(replace(path, 'new'), { code: 'ENOSPC' })
    assertAlone(path, 'old')
  })
}

test('a source that fails, an abort and a failed check leave the old contents', async t => {
  const path = oldFile(t)
  const why = new Error('why')
  const broken = new Readable({ read: () => void broken.destroy(why) })
  await assert.rejects(replaceFileFrom(path, broken, { sync: true }), why)
  const signal = AbortSignal.abort()
  await assert.rejects(replaceFileFrom(path, bytesOf('new'), { sync: false, signal }), { name: 'AbortError' })
  const check = (fresh: string): Promise<void> => Promise.reject(new Error(readFileSync(fresh, 'utf8')))
  await assert.rejects(replaceFileFrom(path, bytesOf('new'), { sync: true, check }), { message: 'new' })
  assertAlone(path, 'old')
})
