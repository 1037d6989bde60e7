import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../platform/clock/seeded-random.ts'
import { decode, encode, make } from '../codec/codec.ts'
import type { NetworkTable } from '../generated/dispatcher.ts'
import { differingParts, tableChanges, withChanges, type ChangedTable } from './overlay-changes.ts'

const at = (number: number): string => String(number).padStart(3, '0')

/** A random selection of 40 tasks, 8 services and 5 nodes, sorted by id. */
function anyTable(random: SeededRandom, revision: number): NetworkTable {
  const some = (count: number, part: number): readonly number[] =>
    Array.from({ length: count }, (_, number) => number).filter(() => random.next() < part)
  return make('NetworkTable', {
    networkId: 'net',
    revision,
    endpoints: some(40, 0.7).map(task => ({ taskId: at(task), address: `10.0.0.${task}`, ready: random.next() < 0.9 })),
    nodes: some(5, 0.8).map(node => ({ nodeId: at(node), address: `10.0.1.${node}` })),
    services: some(8, 0.9).map(service => ({ serviceId: at(service), backends: some(4, 0.8).map(at) })),
  })
}

test('a table plus its changes make the next table, also after transport to a node', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new SeededRandom(seed)
    let held = anyTable(random, 1)
    for (let revision = 2; revision < 6; revision++) {
      const next = anyTable(random, revision)
      const sent = encode('NetworkTable', tableChanges(differingParts(held, next)))
      held = withChanges(held, decode('NetworkTable', sent) as ChangedTable<NetworkTable>)
      assert.deepEqual(held, next, `seed ${seed}`)
    }
  }
})

test('one change among many is sent alone, and unchanged entries stay the same objects', () => {
  const endpoints = Array.from({ length: 1_000 }, (_, task) => ({ taskId: at(task), ready: true }))
  const from = make('NetworkTable', { networkId: 'net', revision: 1, endpoints })
  const to = make('NetworkTable', {
    networkId: 'net',
    revision: 2,
    endpoints: endpoints.map(each => ({ ...each, ready: each.taskId !== '500' })),
  })
  const changed = tableChanges(differingParts(from, to))
  assert.deepEqual(
    changed.endpoints.map(({ taskId }) => taskId),
    ['500'],
  )
  const whole = withChanges(from, changed)
  assert.equal(whole.endpoints.filter((each, index) => each === from.endpoints[index]).length, 999)
  assert.equal(whole.nodes, from.nodes)
})

test('lists that share entries have the same difference in any order', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new SeededRandom(seed)
    const table = anyTable(random, 1)
    const part = (): NetworkTable => {
      const endpoints = table.endpoints.filter(() => random.next() < 0.8)
      return { ...table, endpoints: seed % 2 === 0 ? endpoints : endpoints.sort(() => random.next() - 0.5) }
    }
    const [from, to] = [part(), part()]
    const only = (one: NetworkTable, other: NetworkTable): unknown =>
      one.endpoints.filter(each => !other.endpoints.includes(each))
    const parts = differingParts(from, to)
    assert.deepEqual([parts.from.endpoints, parts.to.endpoints], [only(from, to), only(to, from)], `seed ${seed}`)
  }
})
