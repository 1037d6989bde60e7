import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { make } from '../../src/api/codec/codec.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import { IncrementalTables } from './incremental-tables.ts'

function tableOf(revision: number): NetworkTable {
  return make('NetworkTable', { networkId: 'n', revision, endpoints: [{ taskId: `task${revision}` }] })
}

test('an old table that is still in use keeps none of the later ones in memory', async () => {
  const tables = new IncrementalTables()
  const first = tableOf(0)
  let last = first
  const later = [1, 2, 3].map(revision => {
    const sent = new Map([['network/n', { network: last }]])
    last = tableOf(revision)
    tables.reduce([{ action: 'update', assignment: { network: last } }], sent)
    return new WeakRef(last.endpoints)
  })
  await setImmediate()
  setFlagsFromString('--expose-gc')
  runInNewContext('gc()')
  assert.deepEqual(
    later.map(endpoints => endpoints.deref()),
    [undefined, undefined, last.endpoints],
  )
  assert.equal(tables.reduce([], new Map([['network/n', { network: first }]])).length, 0)
})
