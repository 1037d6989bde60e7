import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ShoalError } from '../../../base/errors.ts'
import { SystemClock } from '../../../platform/clock/system-clock.ts'
import type { IngressDiagnostics } from '../node/node-ingress.ts'
import type { NodeLogBatch } from '../node/proxy/read-access-log.ts'
import { tailClusterLog } from './cluster-log.ts'

const NODES = 1_000
const EACH = 50

test('the last requests of 1,000 nodes are merged by time, and unread nodes are named', async () => {
  const count = { open: 0, most: 0, sent: 0 }
  const log = (node: number): IngressDiagnostics['log'] =>
    async function* ({ tail, sinceMs = 0 }) {
      if (node === 1) throw new ShoalError('failed-precondition', 'node-too-old', 'it runs Shoal 0.1.0')
      count.most = Math.max(count.most, ++count.open)
      const times = Array.from({ length: EACH }, (_, at) => (EACH - at) * NODES + node).filter(ms => ms >= sinceMs)
      const entries = times.slice(0, tail).map(ms => ({ Time: new Date(ms).toISOString() }))
      count.sent += entries.length
      try {
        yield { entries, position: { file: 1, offset: node }, dropped: node === 2 ? 7 : 0 } as unknown as NodeLogBatch
      } finally {
        count.open--
      }
    }
  const nodes = Array.from({ length: NODES }, (_, at) => ({
    id: `${at}`,
    name: `h${at}`,
    state: at ? 'ready' : 'down',
  }))
  const parts = {
    ingressOf: (id: string) => ({ log: log(Number(id)) }) as IngressDiagnostics,
    clock: new SystemClock(),
  }
  const request = { target: '', statuses: [], tail: 100 }
  const { messages, positions, isTruncated } = await tailClusterLog(nodes, request, parts, new AbortController().signal)
  assert.deepEqual(
    messages.flatMap(({ Entries = [] }) => Entries.map(({ Node }) => Node)),
    nodes.slice(-100).map(({ name }) => name),
  )
  assert.deepEqual(messages.flatMap(({ Warning }) => Warning?.Message ?? []).sort(), [
    'node h2 was too busy to log 7 request(s)',
    'the log of node h0 cannot be read: it is down',
    'the log of node h1 cannot be read: it runs Shoal 0.1.0',
  ])
  assert.deepEqual([positions.size, isTruncated, count.most], [NODES - 2, true, 32])
  assert.ok(count.sent < (NODES * EACH) / 5, `later nodes send only what may get into the tail: ${count.sent}`)
})
