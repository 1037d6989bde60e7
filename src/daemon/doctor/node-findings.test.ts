import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../api/codec/codec.ts'
import type { LostPath, NetworkExamination, NetworkFault } from '../../api/engine/network-examination.ts'
import { nodeFindings, storeFindings, worstFirst } from './node-findings.ts'
import { ownFindings } from './own-findings.ts'
import { pathFindings, type ExaminedPaths } from './path-findings.ts'
import { partnersOf } from './plan-examination.ts'

interface Seen {
  readonly lost?: readonly LostPath[]
  readonly heard?: readonly string[]
  readonly wrong?: number
  readonly seenAddress?: string
  readonly faults?: readonly NetworkFault[]
}
const examined = ({ lost = [], heard = [], wrong = 0, faults = [] }: Seen): NetworkExamination => ({
  TimeMs: 0,
  Faults: faults,
  ClosedManagers: [],
  Drops: [],
  Networks: [{ ID: 'n', Lost: lost, Heard: heard, WrongChecksums: wrong }],
})
/** Nodes h1, h2, … at 10.0.0.1, … with their probe results. */
const network = (...seen: readonly Seen[]): ExaminedPaths => ({
  id: 'n',
  name: 'inner',
  isEncrypted: false,
  tunnelPort: 4789,
  tunnelBytes: 50,
  tasks: [{ name: 'web.1', nodeId: 'id1', address: '10.0.0.99' }],
  nodes: seen.map((each, at) => ({
    id: `id${at + 1}`,
    name: `h${at + 1}`,
    address: `10.0.0.${at + 1}`,
    dataAddress: `10.9.0.${at + 1}`,
    seenAddress: each.seenAddress ?? `10.9.0.${at + 1}`,
    examination: examined(each),
  })),
})
const problems = (of: ExaminedPaths): readonly string[] =>
  pathFindings(of).map(({ Code, Nodes, Problem }) => `${Code} ${Nodes.join()}: ${Problem}`)
const all = (...last: readonly number[]): readonly LostPath[] =>
  last.map(each => ({ Address: `10.0.0.${each}`, Kind: 'all' }))

test('the direction of a broken path follows from which node received probes', () => {
  const oneWay = network({ lost: all(2), heard: ['10.0.0.2'] }, { lost: all(1) }, {})
  assert.deepEqual(problems(oneWay), ['path-blocked h2: packets of h1 to its UDP port 4789 do not arrive'])
  const neither = network({ lost: all(3) }, { lost: all(3) }, { lost: all(1, 2) })
  assert.deepEqual(problems(neither), ['path-blocked h3: nothing passes between it and h1 and h2 by UDP port 4789'])
})

test('NAT is named only for a node that connects from another address than its own', () => {
  const remedy = (seen: Seen): string =>
    pathFindings(network({ lost: all(2), heard: ['10.0.0.2'] }, { lost: all(1), ...seen }, {}))[0]?.Remedy ?? ''
  assert.match(remedy({}), /on routers$/)
  assert.match(remedy({ seenAddress: '203.0.113.7' }), /behind NAT, .* --data-path-addr 203\.0\.113\.7$/)
})

test("broken paths that a node's own fault explains are not reported separately", () => {
  const faults: readonly NetworkFault[] = [
    { Code: 'tunnel-broken', Network: 'inner', Problem: 'down', Remedy: '', Explains: ['*'] },
  ]
  assert.deepEqual(problems(network({ lost: all(2) }, { lost: all(1), faults })), [])
  const elsewhere = faults.map(fault => ({ ...fault, Network: 'other' }))
  assert.equal(problems(network({ lost: all(2) }, { lost: all(1), faults: elsewhere })).length, 1)
})

test('wrong checksums are attributed to the sending node', () => {
  const tcp = (last: number): LostPath => ({ Address: `10.0.0.${last}`, Kind: 'tcp' })
  const found = problems(
    network({ lost: [tcp(2)], wrong: 1 }, { lost: [tcp(1), tcp(3)] }, { lost: [tcp(2)], wrong: 2 }),
  )
  assert.equal(found.length, 1)
  assert.match(found.join(), /^checksums-wrong h2: its TCP packets reach h1 and h3 with wrong checksums/)
})

test('TCP that fails without a wrong checksum is not blamed on checksums', () => {
  const lost: readonly LostPath[] = [{ Address: '10.0.0.2', Kind: 'tcp', Host: '10.9.0.2' }]
  assert.deepEqual(problems(network({ lost }, {})), [
    'tcp-blocked h1: TCP does not pass between it and h2, while pings do; the probes show no cause',
  ])
  assert.doesNotMatch(JSON.stringify(ownFindings(examined({ lost }), 'h1')), /checksum/)
})

test('measured loss is one finding, and explains the other probes that failed on its path, also of older nodes', () => {
  const some = (LossPercent: number): LostPath => ({ Address: '10.0.0.2', Kind: 'some', LossPercent, Host: '10.9.0.2' })
  const failed = (Address: string): readonly LostPath[] =>
    (['all', 'large', 'tcp'] as const).map(Kind => ({ Address, Kind, Host: '10.9.0.2', IsHostUp: true }))
  const lossy = (percent: number): ExaminedPaths =>
    network({ lost: [some(percent), ...failed('10.0.0.2')] }, { lost: [...failed('10.0.0.1'), ...all(99)] })
  assert.deepEqual(problems(lossy(25)), [
    'packets-lost h1: about 25 % of the pings between it and h2 are lost: connections stall',
  ])
  assert.equal(worstFirst([lossy(25), lossy(21)].flatMap(pathFindings)).length, 1)
  const own = ownFindings(examined({ lost: [some(25), ...failed('10.0.0.2')] }), 'h1')
  assert.deepEqual(
    own.map(({ Code }) => Code),
    ['packets-lost'],
  )
})

test('a task is reported as cut off only if its own node reaches it', () => {
  assert.match(problems(network({}, { lost: all(99) })).join(), /^task-cut-off h2: it does not reach web\.1/)
  assert.deepEqual(problems(network({ lost: all(99) }, { lost: all(99) })), [])
})

test('nodes that are down, share an address, or have a wrong clock are reported', () => {
  const node = (id: string, dataAddress: string, state: 'ready' | 'down' = 'ready') =>
    make('Node', { id, description: { hostname: id, dataAddress }, status: { state } })
  const nodes = [node('h1', '10.9.0.1'), node('h2', '10.9.0.1'), node('h3', '10.9.0.3', 'down')]
  assert.deepEqual(
    storeFindings(nodes).map(({ Code, Nodes }) => `${Code} ${Nodes.join()}`),
    ['node-down h3', 'same-data-address h1,h2'],
  )
  const clocks = [0, 40, -90_000].map((aheadMs, at) => ({
    node: nodes[at] ?? node('', ''),
    examination: examined({}),
    aheadMs,
  }))
  assert.match(
    nodeFindings(clocks)
      .map(({ Nodes, Problem }) => `${Nodes.join()} ${Problem}`)
      .join(),
    /^h3 its clock is 90 s behind/,
  )
})

test('in a large network each node probes a few others, which probe it too', () => {
  const members = Array.from({ length: 100 }, (_, at) => at)
  assert.equal(partnersOf(members.slice(0, 16), 3).length, 15)
  for (const at of members) {
    const partners = partnersOf(members, at)
    assert.ok(partners.length <= 14 && !partners.includes(at))
    for (const other of partners) assert.ok(partnersOf(members, other).includes(at), `${other} asks ${at}`)
  }
})
