import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Node } from '../api/engine/swarm-json.ts'
import { majorityProblem } from './remove-machines.ts'
import { describeUpgrade, upgradeOrder } from './upgrade-machines.ts'

const worker = (ID: string): Node => ({ ID, Spec: { Role: 'worker' }, Status: { State: 'ready' } })
const manager = (ID: string, state: 'leader' | 'reachable' | 'unreachable' = 'reachable'): Node => ({
  ...worker(ID),
  Spec: { Role: 'manager' },
  ManagerStatus: { Leader: state === 'leader', Reachability: state === 'leader' ? 'reachable' : state },
})

test('an upgrade takes workers first and the leader last', () => {
  const nodes = [manager('a', 'leader'), manager('b'), worker('c'), manager('d'), worker('e')]
  const machines = nodes.map(({ ID = '' }) => ({ Name: ID, NodeID: ID, SSH: ID, Driver: 'ssh' }))
  const order = upgradeOrder(machines, nodes).map(({ Name }) => Name)
  assert.deepEqual(order, ['c', 'e', 'b', 'd', 'a'])
})

test('a removal keeps a working majority of the managers, unless the whole cluster goes', () => {
  const nodes = [manager('a', 'leader'), manager('b'), manager('c'), worker('d')]
  assert.equal(majorityProblem(nodes, ['a', 'd']), undefined)
  assert.equal(majorityProblem(nodes, ['a', 'b', 'c', 'd']), undefined)
  assert.match(majorityProblem(nodes, ['a', 'b']) ?? '', /2 of 3 managers/)
  assert.match(majorityProblem([manager('a', 'leader'), worker('d')], ['a']) ?? '', /1 of 1 managers/)
  const damaged = [manager('a', 'leader'), manager('b'), manager('c', 'unreachable')]
  assert.match(majorityProblem(damaged, ['b']) ?? '', /no working majority/)
  assert.equal(majorityProblem(damaged, ['c']), undefined)
})

test('the report of an upgrade names two versions only if they differ', () => {
  assert.deepEqual(
    [
      describeUpgrade('0.2.0', '0.2.1', true),
      describeUpgrade('0.2.1', '0.2.1', true),
      describeUpgrade('', '0.2.1', true),
    ],
    ['0.2.0 to 0.2.1, ready', '0.2.1 reinstalled, ready', 'installation of 0.2.1 completed, ready'],
  )
})
