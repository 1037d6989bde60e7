import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Node } from '../api/engine/swarm-json.ts'
import type { ApiClient } from '../client/api-client.ts'
import { majorityProblem } from './remove-machines.ts'
import { checkDaemonIsReplaced, describeUpgrade, upgradeOrder } from './upgrade-machines.ts'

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

test('an upgrade fails while the daemon of the old package still runs', async () => {
  const check = (installed: string, GitCommit: string): Promise<void> =>
    checkDaemonIsReplaced({
      hostname: 'tern',
      run: async () => `Shoal version ${installed}`,
      api: () => ({ get: async () => ({ GitCommit }) }) as unknown as ApiClient,
    })
  await assert.rejects(check('0.5.0, build 1a2b3c4d', 'e674c038'), /tern: the package is installed, but the old daemon/)
  await check('0.5.0, build 1a2b3c4d', '1a2b3c4d')
  await check('0.1.0', '')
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
