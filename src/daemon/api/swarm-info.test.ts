import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../api/codec/codec.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'
import { countWarnings, meshWarnings, wholeSwarmInfo } from './swarm-info.ts'

test("info warns of an even number of managers: in dockerd's words for two, with the consequences for more", () => {
  for (const odd of [0, 1, 3, 5, 7]) assert.deepEqual(countWarnings(odd), [])
  assert.match(countWarnings(2)[0] ?? '', /^WARNING: Running Swarm in a two-manager configuration\./)
  assert.match(
    countWarnings(4)[0] ?? '',
    /^WARNING: Running Swarm with 4 managers, an even number\. It tolerates the loss of 1, as 3 do/,
  )
  assert.match(countWarnings(6)[0] ?? '', /tolerates the loss of 2, as 5 do/)
})

test('info warns of nodes without an address on the ingress network', () => {
  const ipam = { configs: [{ subnet: '10.0.0.0/24' }] }
  const ingress = make('Network', { id: 'i', spec: { ingress: true }, state: { ipam } })
  const joined = make('Node', { attachments: [{ networkId: 'i', addresses: ['10.0.0.2/24'] }] })
  assert.deepEqual([meshWarnings([joined], [ingress]), meshWarnings([make('Node', {})], [])], [[], []])
  assert.match(
    meshWarnings([joined, make('Node', {})], [ingress])[0] ?? '',
    /^WARNING: 1 of 2 nodes have no address on the ingress network.* 10\.0\.0\.0\/24 is too small/,
  )
})

test('info answers when the node is demoted while its manager reports its status', async () => {
  const swarm = {
    state: { nodeId: 'n1', role: 'manager' },
    advertiseAddress: '10.0.0.1:2377',
    error: '',
    managerStatus: async () => make('ManagerStatusResponse', { hasLeader: true }),
    ownManager: undefined,
    manager: () => assert.fail(swarmStateError('worker')),
  } as unknown as SwarmNode
  const { info, warnings } = await wholeSwarmInfo(swarm, () => undefined)
  assert.deepEqual([info.NodeID, warnings], ['n1', []])
})
