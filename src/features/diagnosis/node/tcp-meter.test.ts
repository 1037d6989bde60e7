import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { TcpMeter } from './tcp-meter.ts'

test("retransmissions are counted without handshakes, and not in the host's network", async t => {
  const proc = mkdtempSync(join(tmpdir(), 'shoal-tcp-'))
  t.after(() => rmSync(proc, { recursive: true }))
  for (const [process, network] of Object.entries({ self: 'host', 1: 'host', 2: 'own' })) {
    for (const folder of ['ns', 'net']) mkdirSync(join(proc, process, folder), { recursive: true })
    symlinkSync(network, join(proc, process, 'ns/net'))
  }
  const meter = new TcpMeter(proc)
  const measure = async (sent: number, again: number, handshakes: number): Promise<unknown> => {
    for (const pid of ['1', '2']) {
      writeFileSync(join(proc, pid, 'net/snmp'), `Ip: A\nIp: 1\nTcp: OutSegs RetransSegs\nTcp: ${sent} ${again}\n`)
      writeFileSync(join(proc, pid, 'net/netstat'), `TcpExt: B TCPSynRetrans\nTcpExt: 1 ${handshakes}\n`)
    }
    return [...(await meter.measure([1, 2, 3]))]
  }
  assert.deepEqual(await measure(500, 50, 5), [])
  assert.deepEqual(await measure(600, 70, 13), [[2, { segments: 100, retransmits: 12 }]])
})
