import assert from 'node:assert/strict'
import test from 'node:test'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import type { SharedTable } from './build-network-table.ts'
import { NetworkTablePacer } from './network-table-pacer.ts'

/** Two nodes on network `net`: one gets incremental tables, the other whole ones. */
function setUp(endpoints: number) {
  const clock = new FakeClock()
  const refreshed: string[][] = []
  const woken: string[] = []
  const session = (name: string, takesNetworkChanges: boolean) => ({
    nodeId: name,
    networks: new Set(['net']),
    takesNetworkChanges,
    wake: () => void woken.push(name),
  })
  let sent = 0
  const pacer = new NetworkTablePacer({
    clock,
    tables: {
      refresh: ids => {
        refreshed.push([...ids])
        return [...ids]
      },
      endpointCount: () => endpoints,
      sharedTable: () => undefined,
    },
    hasApplied: () => false,
    sessions: () => [session('incremental', true), session('whole', false)],
    onSent: () => (sent += 1),
  })
  return { clock, pacer, refreshed, woken, sent: () => sent }
}

test('the pacer sends a changed table at once when idle, and wakes only nodes on its network', () => {
  const { pacer, refreshed, woken, sent } = setUp(10)
  pacer.add([])
  assert.equal(sent(), 0)
  pacer.add(['other'])
  assert.deepEqual([refreshed, woken], [[['other']], []])
  pacer.add(['net'])
  assert.deepEqual([woken, sent()], [['incremental', 'whole'], 2])
})

test('the pacer delays the next tables by the cost of the last ones, and sends them together', async () => {
  const { clock, pacer, refreshed } = setUp(800)
  pacer.add(['net'])
  pacer.add(['a'])
  pacer.add(['b', 'a'])
  await clock.advance(19)
  assert.deepEqual(refreshed, [['net']])
  await clock.advance(1)
  assert.deepEqual(refreshed, [['net'], ['a', 'b']])
})

test('the pacer delays tables by no more than 1.5 s, however large they are', async () => {
  const { clock, pacer, refreshed } = setUp(1_000_000)
  pacer.add(['net'])
  pacer.add(['net'])
  await clock.advance(1_499)
  assert.equal(refreshed.length, 1)
  await clock.advance(1)
  assert.equal(refreshed.length, 2)
})

/** Ten nodes on network `net`, whose table changes with each batch unless `isChanging` is false. */
function setUpMany(isChanging = true) {
  const clock = new FakeClock()
  const applied = new Map<string, number>()
  const nodeIds = Array.from({ length: 10 }, (_, at) => `n${at}`)
  let sent = 0
  const revision = (): number => (isChanging ? sent : 0)
  const pacer = new NetworkTablePacer({
    clock,
    tables: {
      refresh: ids => {
        sent += 1
        return isChanging ? [...ids] : []
      },
      endpointCount: () => 0,
      sharedTable: () => ({ revision: revision() }) as SharedTable,
    },
    sessions: () =>
      nodeIds.map(nodeId => ({ nodeId, networks: new Set(['net']), takesNetworkChanges: true, wake() {} })),
    hasApplied: (nodeId, _, wanted) => (applied.get(nodeId) ?? 0) >= wanted,
    onSent: () => {},
  })
  const confirm = (count: number): void => {
    for (const nodeId of nodeIds.slice(0, count)) {
      applied.set(nodeId, revision())
      pacer.confirmed(nodeId)
    }
  }
  return { clock, pacer, confirm, sent: () => sent }
}

test('with many nodes, the next table follows after four times what half of them took for the last', async () => {
  const { clock, pacer, confirm, sent } = setUpMany()
  pacer.add(['net'])
  pacer.add(['net'])
  await clock.advance(10)
  confirm(4)
  await clock.advance(40)
  confirm(5)
  await clock.advance(149)
  assert.equal(sent(), 1)
  await clock.advance(1)
  assert.equal(sent(), 2)
})

test('nodes that never confirm delay the next table by 1.5 s at most', async () => {
  const { clock, pacer, sent } = setUpMany()
  pacer.add(['net'])
  pacer.add(['net'])
  await clock.advance(1_499)
  assert.equal(sent(), 1)
  await clock.advance(1)
  assert.equal(sent(), 2)
})

test('a table that did not change needs no confirmation, and delays nothing', () => {
  const { pacer, sent } = setUpMany(false)
  pacer.add(['net'])
  pacer.add(['net'])
  assert.equal(sent(), 2)
})

test('nodes that are slow twice in a row get tables less often, until they are fast again', async () => {
  const { clock, pacer, confirm, sent } = setUpMany()
  const applyIn = async (ms: number): Promise<number> => {
    await clock.advance(ms)
    confirm(10)
    pacer.add(['net'])
    return pacer.lagMs
  }
  pacer.add(['net'])
  assert.deepEqual([await applyIn(2_000), await applyIn(2_000)], [0, 6_500])
  await clock.advance(5_999)
  assert.equal(sent(), 2)
  await clock.advance(1)
  assert.deepEqual([sent(), await applyIn(10)], [3, 0])
})
