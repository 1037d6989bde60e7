import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { redactObject } from './redact-object.ts'

test('the key of invitations is in no answer of the control service', () => {
  for (const more of [{}, { rootCa: make('RootCa', {}) }]) {
    const { cluster } = redactObject('cluster', make('Cluster', { ...more, id: 'c', dashboardKey: Uint8Array.of(1) }))
    assert.deepEqual([cluster?.id, cluster?.dashboardKey], ['c', undefined])
  }
})

test('fields that are added to the cluster or its authority stay hidden', () => {
  const added = { newKey: 'confidential' }
  const rootCa = { ...make('RootCa', {}), ...added, rotation: { ...make('RootRotation', {}), ...added } }
  const { cluster } = redactObject('cluster', { ...make('Cluster', { id: 'c' }), ...added, rootCa })
  assert.deepEqual(cluster, make('Cluster', { id: 'c', rootCa: { rotation: {} } }))
})
