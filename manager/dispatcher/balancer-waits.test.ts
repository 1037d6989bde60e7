import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { NodeStatus } from '../../src/api/generated/objects.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { createTestStore } from '../store/test-store.ts'
import { BalancerWaits } from './balancer-waits.ts'
import type { SharedTable } from './build-network-table.ts'

const TASK = make('Task', { id: 't1', nodeId: 'a', networks: [{ networkId: 'net', addresses: ['10.0.1.5/24'] }] })

/** Nodes a, b, … on one network, and the table that was sent to them. */
async function setUp(states: readonly NodeStatus['state'][], lagMs = 0) {
  const ids = states.map((_, at) => 'abc'.charAt(at))
  const clock = new FakeClock()
  const { store } = await createTestStore({
    objects: [
      { network: { id: 'net' } },
      ...states.map((state, at) => ({
        node: { id: ids[at] ?? '', status: { state }, attachments: [{ networkId: 'net', addresses: [] }] },
      })),
    ],
  })
  let shared: SharedTable | undefined
  const waits = new BalancerWaits({
    clock,
    logger: new MemoryLogger(),
    view: () => store.view(),
    lagMs: () => lagMs,
    tableOf: () => shared,
  })
  const sendTable = (revision: number, ready: boolean | undefined, assets?: string): void => {
    const { nodeAddress: _, ...table } = make('NetworkTable', {
      networkId: 'net',
      revision,
      ingress: true,
      nodes: ids.map(nodeId => ({ nodeId, address: '10.0.1.2', dataAddress: '192.168.0.1' })),
      endpoints: ready === undefined ? [] : [{ taskId: 't1', ready, assets }],
    })
    shared = table
    waits.tablesChanged()
  }
  const confirm = (nodeId: string, revision: number, isAtOnce = true): void =>
    waits.confirm(nodeId, [{ networkId: 'net', revision }], isAtOnce)
  const until = (isWithdrawn: boolean, assets?: string) => {
    const seen: { silent?: readonly string[] } = {}
    const done = waits.until(TASK, isWithdrawn, new AbortController().signal, assets).then(silent => {
      seen.silent = silent
    })
    return { seen, done }
  }
  return { clock, waits, sendTable, confirm, until }
}

test('a wait ends when the network is removed', async () => {
  const { waits, sendTable, until } = await setUp(['ready', 'ready'])
  sendTable(5, false)
  const { done } = until(true)
  waits.forgetNetwork('net')
  await done
})

test('a task counts as withdrawn once each node has confirmed a table without it', async () => {
  const { clock, sendTable, confirm, until } = await setUp(['ready', 'unknown', 'down'])
  sendTable(5, true)
  for (const id of 'ab') confirm(id, 5)
  const { seen, done } = until(true)
  await clock.advance(0)
  assert.deepEqual(seen, {}, 'no table has the change yet')
  sendTable(6, false)
  confirm('a', 6)
  await clock.advance(0)
  assert.deepEqual(seen, {}, 'node b is unknown, but still balances')
  confirm('b', 7)
  await done
  assert.deepEqual(seen.silent, [])
})

test('a task counts as reachable once each node has confirmed its address, at once if all have before', async () => {
  const { clock, sendTable, confirm, until } = await setUp(['ready', 'ready'])
  sendTable(5, undefined)
  const first = until(false)
  for (const id of 'ab') confirm(id, 5)
  await clock.advance(0)
  assert.deepEqual(first.seen, {})
  sendTable(6, false)
  for (const id of 'ab') confirm(id, 6)
  await first.done
  confirm('a', 5, false)
  await until(false).done
})

test('a task with assets counts as reachable once each node has confirmed a table that names them', async () => {
  const { clock, sendTable, confirm, until } = await setUp(['ready'])
  sendTable(5, false)
  confirm('a', 5)
  const { seen, done } = until(false, 'digest')
  sendTable(6, false, 'digest')
  await clock.advance(0)
  assert.deepEqual(seen, {})
  confirm('a', 6)
  await done
})

test('a node that did not confirm in time delays no other task until it has caught up', async () => {
  const { clock, sendTable, confirm, until } = await setUp(['ready', 'ready'])
  for (const id of 'ab') confirm(id, 1)
  sendTable(5, false)
  confirm('a', 5)
  const first = until(true)
  await clock.advance(28_999)
  assert.deepEqual(first.seen, {})
  await clock.advance(1)
  await first.done
  assert.deepEqual(first.seen.silent, ['b'])
  await until(true).done
  confirm('b', 5)
  sendTable(6, false)
  const again = until(true)
  confirm('a', 6)
  await clock.advance(0)
  assert.deepEqual(again.seen, {})
  confirm('b', 6)
  await again.done
})

test('a wait gives nodes that confirm with heartbeats only two seconds, and ends for nodes that go down', async () => {
  const { clock, waits, sendTable, confirm, until } = await setUp(['ready', 'ready'])
  confirm('a', 1, false)
  confirm('b', 1)
  sendTable(5, false)
  const { seen, done } = until(true)
  await clock.advance(2_000)
  assert.deepEqual(seen, {})
  waits.forget('b')
  await done
  assert.deepEqual(seen.silent, [])
})

test('a task waits longer for confirmations while most nodes are slow', async () => {
  const { clock, sendTable, confirm, until } = await setUp(['unknown'], 4_000)
  confirm('a', 4)
  sendTable(5, false)
  const { seen, done } = until(true)
  await clock.advance(12_999)
  assert.deepEqual(Object.keys(seen), [])
  await clock.advance(1)
  await done
  assert.deepEqual(seen.silent, ['a'])
})
