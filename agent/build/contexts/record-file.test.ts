import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { RecordFile } from './record-file.ts'

test('records of any length are read back from memory and disk, and only a kept file stays', t => {
  const directory = mkdtempSync(join(tmpdir(), 'records-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const lengths = [3, 0, 4_089, 300_000, ...Array.from({ length: 900 }, (_, at) => at), 70_000, 2]
  const records = lengths.map((length, at) => Buffer.alloc(length, at))
  for (const isKept of [false, true]) {
    using file = new RecordFile(join(directory, 'new'))
    const places = records.map(record => {
      const at = file.end
      file.append(record)
      return at
    })
    for (const at of [0, records.length - 1]) {
      records[at]?.write('x')
      file.overwrite(places[at] ?? 0, Buffer.from('x'))
    }
    assert.deepEqual([...file.records()], records)
    assert.deepEqual([...file.records(places[500])], records.slice(500))
    if (isKept) file.saveAs(join(directory, 'kept'))
  }
  assert.deepEqual(readdirSync(directory), ['kept'])
  using kept = RecordFile.open(join(directory, 'kept'))
  assert.deepEqual([...kept.records()], records)
})
