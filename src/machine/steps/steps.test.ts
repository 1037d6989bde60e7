import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTime } from './clock.ts'
import { chooseAddresses, isPrivate, type HostAddresses } from './cluster-address.ts'
import { mergeSettings } from './install.ts'
import { dockerProblems, fitProblems, nameProblems, type InspectedHost } from './fit.ts'
import type { HostFacts } from './host-facts.ts'
import { assignRoles } from './join.ts'

const host = (name: string, addresses: readonly string[], ...preferred: readonly string[]): HostAddresses => ({
  name,
  addresses,
  preferred,
})

function seen(name: string, facts: Partial<HostFacts> = {}, ssh = `root@${name}`): InspectedHost {
  const system = { system: 'Debian', family: 'apt', architecture: 'amd64', problems: [], notes: [] } as const
  const fine = { ...system, bootId: ssh, freeMib: 9_000, addresses: [] }
  return { name, ssh, facts: { ...fine, shoalVersion: '', hasDockerd: false, dockerContainers: 0, ...facts } }
}

test("a node's address is its provider's private one, else the one that SSH reached, else its first", () => {
  const hosts = [
    host('a', ['192.0.2.1', '10.0.0.1'], '10.0.0.1', '192.0.2.1'),
    host('b', ['10.0.0.2', '192.0.2.2'], '', '192.0.2.2'),
    host('c', ['2001:db8::3', '10.0.0.3'], '', '127.0.0.1'),
  ]
  assert.deepEqual(chooseAddresses(hosts, {}), ['10.0.0.1', '192.0.2.2', '10.0.0.3'])
  assert.deepEqual(chooseAddresses(hosts, { subnet: '10.0.0.0/8' }), ['10.0.0.1', '10.0.0.2', '10.0.0.3'])
  assert.throws(() => chooseAddresses(hosts, { subnet: '192.0.2.0/24' }), /^ShoalError: c: it has no address in 192/)
})

test('a new cluster takes IPv6 if a host has no IPv4, and an existing one keeps its family', () => {
  const hosts = [host('a', ['192.0.2.1', '2001:db8::1']), host('b', ['2001:db8::2'])]
  assert.deepEqual(chooseAddresses(hosts, {}), ['2001:db8::1', '2001:db8::2'])
  assert.throws(() => chooseAddresses(hosts, { manager: '192.0.2.9' }), /b: it has no IPv4 address/)
  assert.throws(() => chooseAddresses([host('c', ['192.0.2.3'])], { manager: '2001:db8::9' }), /no IPv6 address/)
})

test('addresses of the internet are not private', () => {
  const addresses = ['172.31.0.1', '100.64.0.1', 'fd00::1', '172.32.0.1', '192.0.2.1', '2001:db8::1']
  assert.deepEqual(addresses.map(isPrivate), [true, true, true, false, false, false])
})

test('hosts become managers until the cluster has three', () => {
  const free = [undefined, undefined, undefined]
  assert.deepEqual(assignRoles([...free, undefined], 0), ['manager', 'manager', 'manager', 'worker'])
  assert.deepEqual(assignRoles(free, 2), ['manager', 'worker', 'worker'])
  assert.deepEqual(assignRoles([undefined, 'worker', 'manager'], 2), ['worker', 'worker', 'manager'])
})

test('a full disk and a busy dockerd count only before the installation', () => {
  const facts = { freeMib: 20, dockerContainers: 2 }
  for (const problemsOf of [fitProblems, dockerProblems]) {
    assert.equal(problemsOf(seen('a', facts)).length, 1)
    assert.deepEqual(problemsOf(seen('a', { ...facts, shoalVersion: '0.1.0' })), [])
  }
  assert.match(fitProblems(seen('a', { ...facts, family: 'dnf' })).join(), /^a: its disk .*dnf clean all/)
})

test("a host's time is read to the millisecond, or to the second if its date prints no nanoseconds", () => {
  assert.deepEqual(readTime('1800000000.012345678'), { ms: 1_800_000_000_012, errorMs: 0 })
  for (const printed of ['1800000000.%N', '1800000000.', '1800000000.12345678'])
    assert.deepEqual(readTime(printed), { ms: 1_800_000_000_500, errorMs: 500 })
})

test('two logins of one host are told from two hosts of one name', () => {
  const first = seen('a', { bootId: '1' }, 'root@one')
  assert.match(nameProblems([first, seen('a', { bootId: '1' }, 'root@two')]).join(), /are the same host/)
  assert.match(nameProblems([first, seen('a', { bootId: '2' }, 'root@two')]).join(), /^root@two: .*hostnamectl/)
  assert.deepEqual(nameProblems([first, seen('b')]), [])
})

test('settings keep what daemon.json has, and merging them twice changes nothing', () => {
  const wanted = { labels: ['b=2', 'a=1'], debug: false }
  const merged = mergeSettings({ labels: ['a=1'], debug: true, mtu: 1400 }, wanted)
  assert.deepEqual(merged, { labels: ['a=1', 'b=2'], debug: false, mtu: 1400 })
  assert.deepEqual(mergeSettings(merged, wanted), merged)
})
