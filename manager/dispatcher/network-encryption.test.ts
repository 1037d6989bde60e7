import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Node, StoreObject } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { tunnelAddresses } from './network-encryption.ts'
import { buildNetworkTable, buildSharedTable } from './build-network-table.ts'

const KEYS = [{ generation: 7, publicKey: 'k', port: 4788 }]

test("the table of an encrypted network has the peers with keys, and the node's own tunnel address", async () => {
  const node = (id: string, keys: typeof KEYS, networkId = 'net'): Draft<StoreObject> => ({
    node: {
      id,
      description: { dataAddress: `192.168.0.${id}`, encryption: { keys } },
      attachments: [{ networkId, addresses: [`10.0.1.${id}/24`] }],
    },
  })
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net', state: { driver: 'overlay', options: { encrypted: '' } } } },
      { cluster: { id: 'c', spec: { annotations: { labels: { 'shoal.networks.keys-renewed': '5' } } } } },
      node('1', KEYS),
      node('2', KEYS),
      node('3', []),
      node('4', KEYS, 'other'),
    ],
  })
  const view = store.view()
  const network = view.get('network', 'net')
  const first = view.get('node', '1')
  assert.ok(network !== undefined && first !== undefined)
  const addresses = tunnelAddresses(view.list('node'))
  assert.deepEqual(buildNetworkTable(buildSharedTable(view, network, []), first).encryption, {
    address: addresses.get('1'),
    peers: [{ nodeId: '2', address: addresses.get('2'), dataAddress: '192.168.0.2', keys: KEYS }],
    renewBeforeMs: 5,
  })
})

test('each node gets a unique tunnel address, which younger nodes do not change', () => {
  const nodes = Array.from({ length: 20_000 }, (_, at): Node =>
    make('Node', { id: `node${(at * 7919) % 20_000}`, meta: { createdAtMs: at } }),
  )
  const all = tunnelAddresses(nodes)
  assert.equal(new Set(all.values()).size, nodes.length)
  assert.ok([...all.values()].every(ip => Number(ip.split('.')[0]) < 127 && !ip.startsWith('0.')))
  for (const [id, ip] of tunnelAddresses(nodes.slice(0, 10_000))) assert.equal(all.get(id), ip)
})
