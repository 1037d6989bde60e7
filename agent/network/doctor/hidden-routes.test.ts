import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import type { HostSubnets } from '../../../src/base/address-pool.ts'
import { hiddenRouteFaults } from './hidden-routes.ts'

function hiddenRoutes(host: Partial<HostSubnets>, table: Partial<OverlayTable>): readonly (string | undefined)[] {
  const faults = hiddenRouteFaults({ near: [], far: [], ...host }, [{ name: 'net', ...table } as OverlayTable], [])
  return faults.map(({ Problem }) => /the host's (\S+),/.exec(Problem)?.[1])
}

test("a network is reported with the host's widest route that it overlaps", () => {
  assert.deepEqual(hiddenRoutes({ near: ['10.0.0.44/24'] }, { subnet: '10.0.0.0/24' }), ['10.0.0.0/24'])
  assert.deepEqual(hiddenRoutes({ near: ['10.0.0.44/24'] }, { subnet: '10.0.1.0/24' }), [])
  const routed = { near: ['10.0.0.2/32'], far: ['10.0.0.0/16'] }
  assert.deepEqual(hiddenRoutes(routed, { subnet: '10.0.0.0/24' }), ['10.0.0.0/16'])
  assert.deepEqual(hiddenRoutes(routed, { subnet: '10.1.0.0/24', addedSubnets: '10.0.16.0/20' }), ['10.0.0.0/16'])
})

test("a part of the host's IPv6 prefix is no fault, but the whole prefix is", () => {
  const host = { near: ['2001:db8::1/64'] }
  assert.deepEqual(hiddenRoutes(host, { subnet: '', ipv6Subnet: '2001:db8:0:0:1::/80' }), [])
  assert.deepEqual(hiddenRoutes(host, { subnet: '', ipv6Subnet: '2001:db8::/64' }), ['2001:db8::/64'])
})
