import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listenFor, localAddressTowards, ownAddress, resolveAddress, resolveRemote } from './host-address.ts'

test('a host that advertises a non-local address dials its own manager at its listen address', () => {
  const foreign = '203.0.113.7:2377'
  assert.equal(ownAddress({ advertiseAddress: foreign, listenAddress: '0.0.0.0:2400' }), '127.0.0.1:2400')
  assert.equal(ownAddress({ advertiseAddress: foreign, listenAddress: '[::]:2377' }), '[::1]:2377')
  assert.equal(ownAddress({ advertiseAddress: foreign, listenAddress: '10.1.2.3:2377' }), '10.1.2.3:2377')
})

test('IPv6 addresses are accepted with and without brackets, and listened on', async () => {
  assert.equal(resolveAddress('FD99::0:1'), '[fd99::1]:2377')
  assert.equal(resolveAddress('[fd99::1]:2400'), '[fd99::1]:2400')
  assert.equal(resolveAddress('fd99::1', 2400), '[fd99::1]:2400')
  assert.equal(await resolveRemote('[::1]:2377'), '[::1]:2377')
  assert.equal(await localAddressTowards('[::1]:2377', 2400), '[::1]:2400')
  assert.equal(listenFor('[fd99::1]:2377', '0.0.0.0:2377'), '[::]:2377')
  assert.equal(listenFor('10.1.2.3:2377', '0.0.0.0:2377'), '0.0.0.0:2377')
})

test('a local address is dialled unchanged', () => {
  assert.equal(ownAddress({ advertiseAddress: '127.0.0.1:2377', listenAddress: '0.0.0.0:2400' }), '127.0.0.1:2377')
})

test('a named interface may be the loopback one', () => {
  assert.equal(resolveAddress('lo'), '127.0.0.1:2377')
  assert.equal(resolveAddress('lo:2400'), '127.0.0.1:2400')
  assert.throws(() => resolveAddress('nosuch0'), { code: 'bad-address' })
  for (const address of ['999.1.1.1', '10.0.0', '10.0.0.1.2:2377', '[fd99::g]:2377'])
    assert.throws(() => resolveAddress(address), { code: 'bad-address' }, address)
})
