import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { make } from '../../../../api/codec/codec.ts'
import type { NetworkTable } from '../../../../api/generated/dispatcher.ts'
import { TaskAddressHistory } from './task-names.ts'

function tableOf(tasks: Readonly<Record<string, string>>): NetworkTable {
  return make('NetworkTable', {
    services: [make('NetworkService', { serviceId: 's', name: 'web', httpLabels: { 'shoal.http': 'a.test' } })],
    endpoints: Object.entries(tasks).map(([address, name]) =>
      make('NetworkEndpoint', { serviceId: 's', address, names: [name], ready: true }),
    ),
  })
}

test('an address names the task that had it at the time, also for the next daemon', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-names-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const first = new TaskAddressHistory(folder)
  first.record(tableOf({ a: 'one' }), 10)
  first.record(tableOf({}), 20)
  first.record(tableOf({ a: 'two' }), 30)
  await first.save()
  const next = new TaskAddressHistory(folder)
  next.record(tableOf({ a: 'two' }), 40)
  assert.deepEqual(
    [25, 35].map(atMs => next.find('a', atMs)?.name),
    ['one', 'two'],
  )
})

test('the oldest former tasks are forgotten, and running ones never', () => {
  const names = new TaskAddressHistory(join(tmpdir(), 'shoal-no-such-folder'))
  const many = Object.fromEntries(Array.from({ length: 5_001 }, (_, at) => [`a${at}`, `t${at}`]))
  names.record(tableOf({ stays: 'old', ...many }), 1)
  names.record(tableOf({ stays: 'old', fresh: 'new' }), 2)
  assert.deepEqual(
    ['stays', 'a0', 'a1', 'fresh'].map(address => names.find(address, 3)?.name),
    ['old', undefined, 't1', 'new'],
  )
})
