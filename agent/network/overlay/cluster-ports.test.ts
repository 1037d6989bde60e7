import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../../src/api/codec/codec.ts'
import { clusterPorts } from './cluster-ports.ts'

test('what a node reports as its address reaches the firewall only if it is one', () => {
  const otherAddresses = '2001:DB8:0::2,10.0.0.3 } accept; flush ruleset,0.0.0.0/0,'
  const table = make('NetworkTable', { closesPorts: true, nodes: [{ dataAddress: '10.0.0.2', otherAddresses }] })
  assert.deepEqual(clusterPorts([table])?.nodes, ['10.0.0.2', '2001:db8::2'])
})

test('the node port is closed only with the ingress network, whose table lists all nodes', () => {
  const table = make('NetworkTable', { closesPorts: true, vxlanPort: 4790 })
  assert.deepEqual(clusterPorts([table]), { udp: [4790, 4787, 4788], tcp: [], nodes: [] })
  assert.deepEqual(clusterPorts([{ ...table, ingress: true }])?.tcp, [7946])
  assert.equal(clusterPorts([{ ...table, closesPorts: false }]), undefined)
})
