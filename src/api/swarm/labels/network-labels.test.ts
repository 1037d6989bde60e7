import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../codec/codec.ts'
import { readReachesLabel, validateIsolation } from './network-labels.ts'

test('network isolation accepts stacks or services, and refuses other values and unsupported networks', () => {
  const check = (value: string, name = 'overlay', ingress = false): void =>
    validateIsolation(make('NetworkSpec', { ingress, driver: { name, options: { 'shoal.isolation': value } } }))
  check('stack')
  check('service', '')
  assert.throws(() => check('true'), /option shoal.isolation: "true" is not stack or service/)
  assert.throws(() => check('stack', 'macvlan'), /is for overlay networks/)
  assert.throws(() => check('stack', 'overlay', true), /is for overlay networks/)
})

test('the label reaches is a list of service names and patterns', () => {
  const read = (text: string): readonly string[] => readReachesLabel({ 'shoal.reaches': text })
  assert.deepEqual(read('web, shop_*'), ['web', 'shop_*'])
  for (const bad of ['', 'web,', 'web db', 'http://web'])
    assert.throws(() => read(bad), /label shoal.reaches: .* is not a list of services/)
})
