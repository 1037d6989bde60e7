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
        for (const path of [file, folder]) {
          chmodSync(path, before)
          execFileSync('chmod', [text, path])
          // chmod(1) keeps the set-id bits of a folder when it gets octal digits.
          const kept = path === folder && /^\d/.test(text) ? before & 0o6000 : 0
          assert.equal(
            (parseFileMode(text)(before, path === folder) | kept).toString(8),
            (statSync(path).mode & 0o7777).toString(8),
            `${text} on ${before.toString(8)} ${path}`,
          )
        }
  } finally {
    process.umask(umask)
    rmSync(root, { recursive: true })
  }
})

test('an invalid --chmod is refused', () => {
  for (const text of ['', 'X', '888', '17777', 'u+y', 'z=r', 'u=r,', 'u'])
    assert.throws(() => parseFileMode(text), { code: 'copy-failed', message: /invalid chmod parameter/ }, text)
})
