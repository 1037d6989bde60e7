import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

const FILES = {
  'package.json': '{ "type": "module" }',
  'part-STATE.js': 'export const seen = []',
  'part-EARLY.js': "import { seen } from './part-STATE.js'; seen.push('early')",
  'part-LATE.js': "import './load-part.js'; import './part-INNER.js'; export { seen } from './part-STATE.js'",
  'part-INNER.js': "import 'node:os'; import { seen } from './part-STATE.js'; seen.push('inner')",
  'main.js': `
    import { rmSync } from 'node:fs'
    import { loadPart } from './load-part.js'
    await loadPart('./part-EARLY.js')
    rmSync(process.argv[2], { recursive: true })
    await loadPart('./part-EARLY.js')
    const [{ seen }] = await Promise.all([loadPart('./part-LATE.js'), loadPart('./part-INNER.js')])
    process.stdout.write(seen.join())`,
}

for (const [what, removed] of [
  ['one of them', 'part-INNER.js'],
  ['its whole folder', '.'],
] as const)
  test(`a bundled program loads its parts, each once, after an upgrade has removed ${what}`, t => {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-parts-'))
    t.after(() => rmSync(folder, { recursive: true, force: true }))
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text)
    cpSync('deploy/package/load-part.mjs', join(folder, 'load-part.js'))
    const args = ['--no-warnings', join(folder, 'main.js'), join(folder, removed)]
    assert.equal(execFileSync(process.execPath, args, { encoding: 'utf8' }), 'early,inner')
  })
