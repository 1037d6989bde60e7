import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zoneOf } from './node-labels.ts'

test('the zone of a node is the first of the known labels that it has', () => {
  assert.deepEqual(zoneOf({ rack: '7', zone: 'a' }), { label: 'zone', name: 'a' })
  assert.deepEqual(zoneOf({ region: 'eu', datacenter: 'fra' }), { label: 'datacenter', name: 'fra' })
  assert.deepEqual(zoneOf({ rack: '7' }), { label: 'rack', name: '7' })
  assert.equal(zoneOf({ disk: 'ssd' }), undefined)
})
