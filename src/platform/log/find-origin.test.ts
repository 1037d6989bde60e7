import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import test from 'node:test'
import { findOrigin, type SourceMapFile } from './source-lines.ts'

test("every mapped place of a compiled file has the origin that Node's SourceMap finds", () => {
  const file = new URL('./source-lines.js', import.meta.url)
  const payload = JSON.parse(readFileSync(new URL(`${file.href}.map`), 'utf8')) as SourceMap['payload'] & SourceMapFile
  const nodes = new SourceMap(payload)
  let compared = 0
  for (const [line, text] of readFileSync(file, 'utf8').split('\n').entries())
    for (let column = 0; column < text.length; column++) {
      const entry = nodes.findEntry(line, column)
      if (!('generatedLine' in entry) || entry.generatedLine !== line) continue
      assert.deepEqual(findOrigin(payload, line + 1, column + 1), {
        source: entry.originalSource,
        line: entry.originalLine + 1,
        column: entry.originalColumn + column - entry.generatedColumn + 1,
      })
      compared++
    }
  assert.ok(compared > 1000)
  assert.equal(findOrigin(payload, 100_000, 1), undefined)
})
