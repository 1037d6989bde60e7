import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { SWITCHES } from '../../hosts/long/compatibility/switched-off/switches.ts'
import { namedTests } from './named-tests.ts'
import { readTable, type CapabilityRow } from './table.ts'

const CAPABILITIES_MIN = 75
const SWITCHES_MIN = 25
const REAL = /^test\/hosts\//

const rows = readTable<CapabilityRow>('capabilities')

test('each capability has one test with real containers, which is there', () => {
  const tests = namedTests()
  assert.deepEqual(
    rows.filter(({ proof }) => !tests.has(proof) || !REAL.test(proof)),
    [],
  )
  assert.equal(new Set(rows.map(({ capability }) => capability)).size, rows.length)
  assert.ok(rows.length >= CAPABILITIES_MIN)
})

test('what is switched off is a function of today, and its capability is told as a story', () => {
  for (const { capability, module, member } of SWITCHES) {
    const proof = rows.find(row => row.capability === capability)?.proof ?? ''
    assert.ok(proof.startsWith('test/hosts/long/compatibility/differential-cluster.test.ts: '), capability)
    assert.match(readFileSync(`${module}.ts`, 'utf8'), new RegExp(`^(export )?(async )?function\\*? ${member}\\(`, 'm'))
  }
  assert.ok(SWITCHES.length >= SWITCHES_MIN)
})
