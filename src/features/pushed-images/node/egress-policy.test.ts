import assert from 'node:assert/strict'
import test from 'node:test'
import { deployerEgressPolicy } from './egress-policy.ts'

const NODE = '192.0.2.2'
const check = deployerEgressPolicy({
  allowed: ['registry.example.com', '127.0.0.1:5000', '[::1]:5000'],
  localNetworks: async () => ['192.0.2.1', '2001:db8::1', '172.18.0.0/16'],
  findNodes: async addresses => addresses.filter(address => address === NODE),
})

test('the addresses of this host, its link, its containers and other nodes are refused', async () => {
  for (const address of [
    ...['127.0.0.1', '127.9.9.9', '0.0.0.0', '::1', '::', '::ffff:127.0.0.1', '169.254.1.1', 'fe80::1', 'fe80::1%eth0'],
    ...['224.0.0.1', '192.0.2.1', '2001:db8:0::1', '172.18.0.9', NODE, '::ffff:c000:202'],
  ])
    await assert.rejects(
      check({ host: 'example.com', port: 80, addresses: ['198.51.100.1', address] }),
      /an admin can add "example.com:80" to builder.deployerHosts/,
      address,
    )
})

test('other servers are allowed, and those that an admin has listed', async () => {
  await check({ host: 'example.com', port: 443, addresses: ['192.0.2.3', '10.0.0.1', '2001:db8::2'] })
  await check({ host: 'registry.example.com', port: 443, addresses: [NODE] })
  for (const host of ['127.0.0.1', '::1']) {
    await check({ host, port: 5000, addresses: [host] })
    await assert.rejects(check({ host, port: 5001, addresses: [host] }), { code: 'out-of-scope' })
  }
})
