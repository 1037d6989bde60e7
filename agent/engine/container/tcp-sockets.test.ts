import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseTcpSockets } from './tcp-sockets.ts'

const [ANY, LOCALHOST, DNS, OWN, OTHER] = ['00000000', '0100007F', '0B00007F', '0501000A', '0601000A']
const MAPPED = '0000000000000000FFFF0000'
const listening = (address: string): string => `   0: ${address}:0050 ${ANY}:0000 0A 0`
const established = (local: string, remote: string): string => `   1: ${local} ${remote} 01 0`

test('listeners are listed once, without the embedded DNS server', () => {
  const { listeners } = parseTcpSockets([ANY, ANY, DNS, LOCALHOST].map(listening).join('\n'))
  assert.deepEqual(listeners, [
    { address: '0.0.0.0', port: 80 },
    { address: '127.0.0.1', port: 80 },
  ])
})

test('only a connection that the container has opened to another address counts', () => {
  const isConnected = (row: string): boolean => parseTcpSockets(`${listening(ANY)}\n${row}`).isConnected
  assert.ok(isConnected(established(`${OWN}:9000`, `${OTHER}:1538`)))
  assert.ok(!isConnected(established(`${OWN}:0050`, `${OTHER}:9000`)))
  assert.ok(!isConnected(established(`${OWN}:9000`, `${OWN}:0050`)))
  assert.ok(!isConnected(established(`${LOCALHOST}:9000`, `${DNS}:0035`)))
  assert.ok(!isConnected(established(`${MAPPED}${LOCALHOST}:9000`, `${MAPPED}${DNS}:0035`)))
})
