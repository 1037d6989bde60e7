import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { AddressState, Node } from '../../src/api/generated/objects.ts'
import { addressFault } from '../../src/api/swarm/address-report.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import type { StackAddress } from './list-addresses.ts'
import { observeAddresses, type AskNode } from './observe-addresses.ts'

const SILENCE_MS = 13_000

const node = (id: string, description: Draft<Node>['description'] = {}): Node =>
  make('Node', { id, status: { state: 'ready' }, description: { capability: CAPABILITY, ...description } })
const address = (key: string, nodes: readonly Node[]): StackAddress => ({
  ...{ service: 'web', key, isRoute: !key.endsWith('/tcp') },
  ...{ probe: {}, nodes },
})

/** @param replies by node id; other nodes are silent */
async function observe(addresses: readonly StackAddress[], replies: Readonly<Record<string, readonly AddressState[]>>) {
  const clock = new FakeClock()
  const askNode: AskNode = async id =>
    replies[id]?.map(state => ({ state, note: 'why' })) ?? clock.sleep(SILENCE_MS).then(() => undefined)
  const startMs = clock.monotonicMs()
  const observed = observeAddresses(addresses, 0, { askNode, clock }).then(report => ({
    ...report,
    tookMs: clock.monotonicMs() - startMs,
    fault: addressFault(report)?.reason,
    first: report.addresses[0]?.seen,
  }))
  await clock.advance(SILENCE_MS)
  return observed
}

test('one answer is enough, and a dead node does not delay it', async () => {
  const nodes = ['dead', 'failing', 'good'].map(id => node(id))
  const { fault, isFinal, tookMs } = await observe([address('shop.test/', nodes)], {
    failing: ['silent'],
    good: ['answered'],
  })
  assert.deepEqual([fault, isFinal, tookMs], [undefined, true, 200])
})

test('the answer of a replaced task proves nothing, and no address of a task is stored', async () => {
  const answeredBy = async (responder: string) => {
    const askNode: AskNode = async () => [{ state: 'answered', note: '', responder }]
    const addresses = [address('shop.test/', [node('n')])]
    const report = await observeAddresses(addresses, 0, { askNode, clock: new FakeClock() }, new Set(['10.0.0.5']))
    return [report.addresses[0]?.seen, report.isFinal]
  }
  assert.deepEqual(await answeredBy('10.0.0.5'), [{ state: 'silent', note: 'a replaced task has answered' }, false])
  assert.deepEqual(await answeredBy('10.0.0.6'), [{ state: 'answered', note: '' }, true])
})

test('a spare port may be silent, but neither a route nor all ports', async () => {
  const faultOf = async (key: string, ...states: readonly AddressState[]) =>
    (await observe([address('80/tcp', NODES), address(key, NODES)], { n: states })).fault
  const NODES = [node('n')]
  assert.equal(await faultOf('443/tcp', 'answered', 'silent'), undefined)
  assert.equal(await faultOf('443/tcp', 'silent', 'silent'), 'does not answer on port 80: why')
  assert.equal(await faultOf('shop.test/', 'answered', 'silent'), 'does not answer through the HTTP ingress: why')
})

test('a port that has answered before is no spare port', async () => {
  const nodes = [node('n')]
  const addresses = [address('80/tcp', nodes), { ...address('443/tcp', nodes), hasAnswered: true }]
  assert.equal((await observe(addresses, { n: ['answered', 'silent'] })).fault, 'does not answer on port 443: why')
})

test('nodes that are old, silent or cannot send requests leave an address unchecked', async () => {
  const noteOf = async (only: Node, replies = {}) => {
    const { first, fault, isFinal } = await observe([address('shop.test/', [only])], replies)
    assert.deepEqual([first?.state, fault], ['unchecked', undefined])
    return [first?.note, isFinal]
  }
  assert.deepEqual(await noteOf(node('n', { capability: 9 })), ['the nodes need Shoal 0.5.0 or later', true])
  assert.deepEqual(await noteOf(node('n')), ['no node responds', false])
  assert.deepEqual(await noteOf(node('n'), { n: [] }), ['the node cannot send requests', true])
})

test('the ingress is down for certain only once each node has reported a failure', async () => {
  const failed = node('n', { httpProblem: 'too old' })
  const resultOf = async (...nodes: readonly Node[]) => {
    const { fault, isFinal } = await observe([address('shop.test/', nodes)], { n: ['unserved'] })
    return [fault, isFinal]
  }
  assert.deepEqual(await resultOf(failed), ['the HTTP ingress serves on no node', true])
  assert.deepEqual(await resultOf(node('n')), ['the HTTP ingress serves on no node', false])
  assert.deepEqual(await resultOf(failed, node('old', { capability: 9 })), [undefined, true])
})
