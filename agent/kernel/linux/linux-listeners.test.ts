import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ipBytes } from '../../../src/base/ip-address.ts'
import { parseListener } from './linux-listeners.ts'
import { attribute, u8 } from './netlink-message.ts'

function addressesOf(bytes: Buffer, isV6Only?: boolean): readonly string[] {
  const message = Buffer.alloc(72)
  message[0] = bytes.length === 4 ? 2 : 10
  message.writeUInt16BE(8080, 4)
  message.set(bytes, 8)
  message.writeUInt32LE(4_000_000_000, 68)
  const attributes = isV6Only === undefined ? [] : [attribute(11, u8(Number(isV6Only)))]
  const listeners = parseListener(Buffer.concat([message, ...attributes]))
  for (const { port, inode } of listeners) assert.deepEqual([port, inode], [8080, 4_000_000_000])
  return listeners.map(({ address }) => address)
}

test('a socket is listed with the address of each family that it accepts', () => {
  assert.deepEqual(addressesOf(ipBytes('192.0.2.1')), ['192.0.2.1'])
  assert.deepEqual(addressesOf(ipBytes('::'), true), ['::'])
  assert.deepEqual(addressesOf(ipBytes('::'), false), ['0.0.0.0', '::'])
  assert.deepEqual(addressesOf(ipBytes('::1'), false), ['::1'])
  assert.deepEqual(addressesOf(Buffer.from('00000000000000000000ffff7f000001', 'hex'), false), ['127.0.0.1'])
})
