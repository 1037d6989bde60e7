import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { isWorse } from './outcomes.ts'
import { tableOfStarts } from './page.ts'
import { COLUMNS, RECORDED } from './recorded.ts'
import { STARTS } from './starts.ts'

const PAGE = 'docs/architecture/starts.md'
const TABLE = /^\| start \|.*(\n\|.*)*/m

test('the page shows the starts and their recorded outcomes', () => {
  if (process.env['UPDATE'] === '1') writeFileSync(PAGE, readFileSync(PAGE, 'utf8').replace(TABLE, tableOfStarts))
  assert.equal(TABLE.exec(readFileSync(PAGE, 'utf8'))?.[0], tableOfStarts(), 'UPDATE=1 rewrites the table')
})

test('each column has each start once, and no other', () => {
  const names = STARTS.map(({ name }) => name)
  for (const column of COLUMNS) assert.deepEqual(Object.keys(RECORDED[column]), names, column)
})

test('no start is wanted to end worse than in a release', () => {
  for (const { name, kind, wanted } of STARTS)
    for (const release of ['0.4.0', '0.5.0'] as const) {
      const [before] = RECORDED[release][name] ?? assert.fail(`${release} lacks ${name}`)
      assert.ok(!isWorse(kind, wanted.outcome, before), `${name} in ${release}`)
    }
})
