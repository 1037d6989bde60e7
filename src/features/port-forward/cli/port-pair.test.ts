import assert from 'node:assert/strict'
import test from 'node:test'
import { parsePortPair } from './port-pair.ts'

test('a port stands for both sides, and an empty or zero local one for any', () => {
  assert.deepEqual(['5432', '15432:5432', ':80', '0:80', ' 80/tcp'].map(parsePortPair), [
    { local: 5432, remote: 5432 },
    { local: 15432, remote: 5432 },
    { local: 0, remote: 80 },
    { local: 0, remote: 80 },
    { local: 80, remote: 80 },
  ])
})

test('what is no pair of TCP ports is refused with the cause', () => {
  assert.throws(() => parsePortPair('53/udp'), /only TCP/)
  assert.throws(() => parsePortPair('0.0.0.0:80:80'), /--address for a local address/)
  for (const text of ['0', '65536', '65536:80']) assert.throws(() => parsePortPair(text), /from 1 to 65535/)
})
