import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseFileMode } from './file-mode.ts'

const MODES = ['755', '0', 'u+x', '+x', 'u=rwX,go=rX', 'a-w', 'go=', 'g=u', 'o=g-w', 'ug+s', '=r', 'a=rx,u+w', '+t']

test('--chmod sets the same modes as chmod(1)', () => {
  const root = mkdtempSync(join(tmpdir(), 'file-mode-'))
  const umask = process.umask(0)
  try {
    const [file, folder] = [join(root, 'file'), join(root, 'folder')]
    writeFileSync(file, '')
    mkdirSync(folder)
    for (const text of MODES)
      for (const before of [0o644, 0o750, 0o600, 0o4711])
        for (const path of before > 0o777 ? [file] : [file, folder]) {
          chmodSync(path, before)
          execFileSync('chmod', [text, path])
          assert.equal(
            parseFileMode(text)
              .apply(before, path === folder)
              .toString(8),
            (statSync(path).mode & 0o7777).toString(8),
            `${text} on ${before.toString(8)} ${path}`,
          )
        }
  } finally {
    process.umask(umask)
    rmSync(root, { recursive: true })
  }
})

test("--chmod follows BSD's chmod where that differs from GNU's", () => {
  const after = (text: string, mode: number, isFolder = false): string =>
    parseFileMode(text).apply(mode, isFolder).toString(8)
  assert.equal(after('a-x,a+X', 0o744), '755')
  assert.equal(after('g=rx', 0o2775, true), '755')
  assert.equal(after('a=rwx', 0o1755, true), '1777')
  assert.equal(after('o+t', 0o777, true), '777')
  assert.equal(after('u+t', 0o777, true), '1777')
  assert.equal(after('000644', 0o777), '644')
})

test('an invalid --chmod is refused', () => {
  for (const text of ['', 'X', '888', '17777', 'u+y', 'z=r', 'u=r,', 'u'])
    assert.throws(() => parseFileMode(text), { code: 'copy-failed', message: /invalid chmod parameter/ }, text)
})
