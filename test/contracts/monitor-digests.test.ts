import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

const SCRIPT = 'deploy/package/monitor-digests.sh'
const INPUTS = ['monitor/Makefile', 'monitor/main.c', 'monitor/base.h', 'trees/tree.c', 'trees/trees.h']
const skip = process.platform === 'linux' ? false : 'packages are assembled on Linux'

test("the monitor's digests change with its binary and each of its sources, and with nothing else", { skip }, t => {
  const root = mkdtempSync(join(tmpdir(), 'shoal-digests-'))
  t.after(() => rmSync(root, { recursive: true }))
  cpSync(SCRIPT, join(root, SCRIPT))
  const change = (path: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    appendFileSync(join(root, path), '\n')
  }
  const digests = (): string => execFileSync('bash', [SCRIPT, 'binary'], { cwd: root, encoding: 'utf8' })
  const paths = ['binary', ...INPUTS.map(path => `lib/agent/${path}`)]
  paths.forEach(change)
  for (const path of paths) {
    const before = digests()
    change(path)
    assert.notEqual(digests(), before, path)
  }
  const before = digests()
  change('lib/bundle/src/daemon/main.js')
  assert.equal(digests(), before)
})
