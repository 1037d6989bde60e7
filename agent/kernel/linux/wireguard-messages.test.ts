import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attribute, nested, parseAttributes, text, u16 } from './netlink-message.ts'
import { readPeers, setDeviceMessages, wireGuardFamily } from './wireguard-messages.ts'

const KEY = Buffer.alloc(32, 7)

test("WireGuard's netlink family is found by its name", () => {
  const family = (name: string, id: number): Buffer =>
    Buffer.concat([Buffer.alloc(4), attribute(2, text(name)), attribute(1, u16(id))])
  assert.equal(wireGuardFamily([family('nlctrl', 16), family('wireguard', 31)]), 31)
  assert.equal(wireGuardFamily([family('nlctrl', 16)]), undefined)
})

test('many peers are split into several messages, and only the first has the private key', () => {
  const peers = Array.from({ length: 201 }, (_, at) => ({
    publicKey: KEY.toString('base64'),
    endpoint: { ip: at === 0 ? '2001:db8::1' : '10.0.0.1', port: 4788 },
    address: '7.7.7.7',
    keepaliveSeconds: 25,
  }))
  const messages = setDeviceMessages('wg0', { privateKey: KEY.toString('base64'), listenPort: 4788, peers }).map(
    parts => parseAttributes(Buffer.concat(parts).subarray(4)),
  )
  assert.deepEqual(
    messages.map(message => [message.has(3), message.has(8)]),
    [
      [true, true],
      [false, true],
    ],
  )
})

test('the last handshake is read for each peer, including one that is split into two entries', () => {
  const time = Buffer.alloc(16)
  time.writeBigInt64LE(1_700_000_000n, 0)
  time.writeBigInt64LE(5_000_000n, 8)
  const piece = (...more: Buffer[]): Buffer =>
    Buffer.concat([Buffer.alloc(4), nested(8, nested(0, attribute(1, KEY), ...more))])
  assert.deepEqual(readPeers([piece(attribute(6, time)), piece(), Buffer.alloc(4)]), [
    { publicKey: KEY.toString('base64'), lastHandshakeMs: 1_700_000_000_005 },
  ])
})
