import assert from 'node:assert/strict'
import type { NetworkInterfaceInfo } from 'node:os'
import test from 'node:test'
import { hostLinks } from './host-links.ts'

const at = (...addresses: readonly string[]): readonly NetworkInterfaceInfo[] =>
  addresses.map(address => ({ address }) as NetworkInterfaceInfo)
const INTERFACES = {
  lo: at('127.0.0.1', '::1'),
  eth0: at('203.0.113.5', '2001:db8::5', 'fe80::1'),
  wg0: at('10.8.0.5'),
  shoal0: at('172.17.0.1'),
}
const mtuOf = (name: string): number => (name === 'wg0' ? 1420 : 1500)

test("a host reports its other addresses without those of containers, and the MTU of the data path's link", () => {
  assert.deepEqual(hostLinks('10.8.0.5', undefined, INTERFACES, mtuOf), {
    addresses: ['203.0.113.5', '2001:db8::5'],
    mtu: 1420,
  })
  assert.equal(hostLinks('203.0.113.5', undefined, INTERFACES, mtuOf).mtu, 1500)
})

test('a narrower route counts, and is all that is known behind a router', () => {
  assert.equal(hostLinks('10.8.0.5', 1300, INTERFACES, mtuOf).mtu, 1300)
  assert.equal(hostLinks('198.51.100.1', 1492, INTERFACES, mtuOf).mtu, 1492)
  assert.equal(hostLinks('198.51.100.1', undefined, INTERFACES, mtuOf).mtu, 0)
})
