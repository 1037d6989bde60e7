import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../codec/codec.ts'
import type { Cluster, Service } from '../../generated/objects.ts'
import { rebalanceMsOf, validateRebalanceLabel } from './rebalance.ts'

const annotations = (value?: string): object => ({
  labels: value === undefined ? {} : { 'shoal.rebalance': value },
})
const service = (value?: string): Service => make('Service', { spec: { annotations: annotations(value) } })
const cluster = (value?: string): Cluster => make('Cluster', { spec: { annotations: annotations(value) } })

test("the rebalance label of the service overrides the cluster's, and without both tasks stay", () => {
  assert.equal(rebalanceMsOf(service(), undefined), undefined)
  assert.equal(rebalanceMsOf(service(), cluster()), undefined)
  assert.equal(rebalanceMsOf(service('true'), cluster()), 60_000)
  assert.equal(rebalanceMsOf(service(), cluster('10m')), 600_000)
  assert.equal(rebalanceMsOf(service('30s'), cluster('10m')), 30_000)
  assert.equal(rebalanceMsOf(service('false'), cluster('true')), undefined)
})

test('an invalid rebalance label is refused', () => {
  for (const value of ['true', 'false', '5s', '1h']) validateRebalanceLabel({ 'shoal.rebalance': value })
  for (const value of ['', 'yes', '5', '5 m', '-1s'])
    assert.throws(() => validateRebalanceLabel({ 'shoal.rebalance': value }), /label shoal.rebalance=.* is invalid/)
})
