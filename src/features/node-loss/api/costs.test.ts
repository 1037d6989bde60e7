import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import { describeLoss } from './costs.ts'
import { findDomains } from './domains.ts'

const HOUR_MS = 3_600_000
const THREE = { nodeId: 'a', managers: 3, remainingManagers: 2 }

test('a host name costs something if DNS names this node, or no node at all', async () => {
  const ingress = ['a', 'b'].map(nodeId => ({ nodeId, addresses: [`${nodeId}-address`] }))
  const records: Record<string, readonly string[]> = {
    'only.test': ['a-address'],
    'both.test': ['a-address', 'b-address'],
    'other.test': ['b-address'],
    'balanced.test': ['balancer'],
    'shoal-check.any.test': ['a-address'],
  }
  const hosts = ['only.test', 'both.test', 'other.test', 'balanced.test', 'missing.test', '*.any.test']
  const find = async (nodes: typeof ingress): Promise<string> => {
    const forecast = make('LossForecast', { ...THREE, hosts, ingress: nodes })
    const domains = await findDomains(forecast, async host => records[host] ?? [])
    return domains.map(({ host, names }) => `${host} ${names}`).join()
  }
  assert.equal(
    await find(ingress),
    'only.test only,both.test also,balanced.test unknown,missing.test unknown,*.any.test only',
  )
  assert.equal(await find(ingress.slice(0, 1)), hosts.map(host => `${host} only`).join())
})

test('each cost says how long or how old, and has a remedy', () => {
  const forecast = make('LossForecast', {
    ...THREE,
    services: [
      { name: 'api', replicas: 1, remaining: 1, downMs: 15_000 },
      { name: 'db', replicas: 1, remaining: 0, obstacle: 'data' },
      { name: 'web', replicas: 1, remaining: 1, downMs: 15_000 },
    ],
    volumes: [{ name: 'data', backupAtMs: HOUR_MS }],
  })
  const { Summary, Costs } = describeLoss(forecast, [{ host: 'shop.test', names: 'only' }], 6 * HOUR_MS)
  assert.deepEqual(
    Costs.map(({ Text }) => Text),
    [
      'api, web: down for about 15 seconds, plus the time to start.',
      'db: down until the node is back, since the data is on this node.',
      'The volume data has no copy and a backup from 5 hours ago: later writes are lost if the disk is.',
      'shop.test: visitors reach no other node.',
    ],
  )
  assert.ok(Costs.every(({ Remedy }) => Remedy !== ''))
  assert.equal(Summary, '1 service down, 2 services interrupted, 1 volume at risk, 1 host name affected')
})

test('a service with data is not advised to run a second replica', () => {
  const services = [true, false].map(hasVolumes => ({ replicas: 1, remaining: 1, downMs: 15_000, hasVolumes }))
  const { Costs } = describeLoss(make('LossForecast', { ...THREE, services }), [], 0)
  assert.match(Costs.map(({ Remedy }) => Remedy).join(), /^Shorten shoal.volume.failover.*,Run a second replica/)
})

test('the loss of the majority is a cost even without services', () => {
  const summaryOf = (managers: number, remainingManagers: number): string =>
    describeLoss(make('LossForecast', { managers, remainingManagers }), [], 0).Summary
  assert.deepEqual([summaryOf(1, 1), summaryOf(3, 2)], ['', ''])
  for (const [managers, remaining] of [
    [1, 0],
    [2, 1],
    [3, 1],
  ] as const)
    assert.equal(summaryOf(managers, remaining), 'no majority of managers')
})
