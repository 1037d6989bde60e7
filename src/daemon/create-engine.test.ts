import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { protectFromOomKiller } from './create-engine.ts'

test('the daemon lowers its OOM score, unless the setting or the service manager has chosen one', t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-oom-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const scoreAfter = (own: number, given?: number): number => {
    const path = join(folder, 'score')
    writeFileSync(path, `${own}\n`)
    assert.equal(protectFromOomKiller(given, path), 0)
    return Number(readFileSync(path, 'utf8'))
  }
  assert.deepEqual([scoreAfter(0), scoreAfter(-100), scoreAfter(0, 0), scoreAfter(-500, -900)], [-500, -100, 0, -900])
})
