import assert from 'node:assert/strict'
import test from 'node:test'
import { createMessage } from 'raft-ts/create-message'
import type { ConfState, Message } from 'raft-ts/message'
import { only, TestPeer, textOf } from 'raft-ts/test-peer'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { isCommitOnly } from './ready-loop.ts'
import { MajorityFirst } from './majority-first.ts'

test('a leader of three sends appends to one member at once, and to the other gathered 20 ms later', async () => {
  const leader = new Leader()
  leader.put('a')
  assert.deepEqual(leader.take(), ['2: a'])
  leader.acknowledge(2)
  assert.deepEqual(leader.take(), [], 'the commit index goes out with the gathered appends')
  leader.put('b')
  assert.deepEqual(leader.take(), ['2: b'])
  leader.acknowledge(2)
  await leader.clock.advance(19)
  assert.deepEqual(leader.take(), [])
  await leader.clock.advance(1)
  assert.deepEqual(leader.take(), ['3: a b'])
  leader.put('c')
  await leader.clock.advance(20)
  assert.deepEqual(leader.take(), ['2: c', '3: c'])
})

test('a gathered append has the same entries as the single ones', async () => {
  const leader = new Leader()
  const follower = new TestPeer({ id: 3, terms: [1], hardState: { term: 1, commit: 1 } })
  for (const text of ['a', 'b', 'c']) {
    leader.put(text)
    leader.acknowledge(2)
  }
  await leader.clock.advance(20)
  const messages = leader.messages.filter(({ to }) => to === 3)
  assert.equal(messages.length, 1)
  const answers = messages.flatMap(message => follower.step('MsgApp', message))
  assert.deepEqual(
    only('MsgAppResp', answers).map(({ index, reject }) => ({ index, reject })),
    [{ index: leader.peer.lastIndex, reject: false }],
  )
  assert.deepEqual(follower.appliedTexts.slice(-3), ['a', 'b', 'c'])
})

test('a leader sends appends at once to as many members as a majority needs', () => {
  const of = (voters: readonly number[]): readonly string[] => {
    const leader = new Leader({ voters })
    leader.put('a')
    return leader.take()
  }
  assert.deepEqual(of([1, 2, 3, 4, 5]), ['2: a', '3: a'])
  assert.deepEqual(of([1, 2, 3, 4]), ['2: a', '3: a'])
  assert.deepEqual(of([1, 2]), ['2: a'])
})

test('a leader asks the spare member to confirm a read only if the needed one has not after 20 ms', async () => {
  const leader = new Leader()
  const heartbeats = (): readonly number[] => only('MsgHeartbeat', leader.messages.splice(0)).map(({ to }) => to)
  const read = (id: number): Uint8Array => {
    leader.peer.node.readIndex(Uint8Array.of(id))
    const messages = leader.peer.work()
    leader.pass(messages)
    assert.deepEqual(heartbeats(), [2])
    return only('MsgHeartbeat', messages)[0]?.context ?? assert.fail('the heartbeat has no context')
  }
  const confirm = (context: Uint8Array): void => {
    const { term } = leader.peer.node.raft
    leader.peer.node.step(createMessage({ type: 'MsgHeartbeatResp', from: 2, to: 1, term, context }))
    leader.pass(leader.peer.work())
  }
  confirm(read(1))
  await leader.clock.advance(19)
  const second = read(2)
  await leader.clock.advance(19)
  assert.deepEqual(heartbeats(), [], 'the first read was confirmed, and the second waits for less than 20 ms')
  confirm(second)
  await leader.clock.advance(20)
  assert.deepEqual(heartbeats(), [])
  read(3)
  await leader.clock.advance(20)
  assert.deepEqual(heartbeats(), [3])
})

test('learners get appends at once, so that they catch up', () => {
  const leader = new Leader({ learners: [9] })
  leader.put('a')
  assert.deepEqual(leader.take(), ['2: a', '9: a'])
})

test('a new leader sends its probes to all members at once', () => {
  const leader = new Leader({ acknowledging: [] })
  assert.deepEqual(leader.take(), ['2: ', '3: '])
  leader.acknowledge(3)
  leader.put('a')
  assert.deepEqual(leader.take(), ['3: a'], 'the one that answers is needed; 2 is being probed')
})

test('the death of a needed member delays commits by 20 ms only: a spare one takes its place', async () => {
  const leader = new Leader()
  leader.put('a')
  await leader.clock.advance(20)
  assert.deepEqual(leader.take(), ['2: a', '3: a'])
  await leader.clock.advance(1)
  leader.acknowledge(3)
  assert.equal(leader.peer.committed, leader.peer.lastIndex)
  leader.put('b')
  assert.deepEqual(leader.take(), ['3: b'])
})

test('a broken stream to a needed member ends the gathering for spare ones', async () => {
  const leader = new Leader()
  leader.put('a')
  leader.peer.node.reportUnreachable(2)
  leader.put('b')
  assert.deepEqual(leader.take(), ['2: a', '2: a b', '3: a', '3: b'])
  await leader.clock.advance(20)
  assert.deepEqual(leader.take(), [])
})

test('a member that is a little slower stays needed, one that is much slower does not', async () => {
  const leader = new Leader()
  const answersAfter = async (ms: number): Promise<void> => {
    leader.put('a')
    await leader.clock.advance(ms)
    leader.acknowledge(2)
    await leader.clock.advance(20 - ms)
    leader.acknowledge(3)
    leader.take()
  }
  for (let i = 0; i < 20; i++) await answersAfter(8)
  leader.put('b')
  assert.deepEqual(leader.take(), ['2: b'])
  leader.acknowledge(2)
  for (let i = 0; i < 20; i++) await answersAfter(15)
  leader.put('c')
  assert.deepEqual(
    leader.take().filter(line => line.endsWith(' c') || line.endsWith(': c')),
    ['3: c'],
  )
})

test('appends for a membership change or a leadership transfer are sent at once', () => {
  const leader = new Leader()
  leader.put('a')
  leader.peer.node.proposeConfChange({ transition: 'auto', changes: [{ type: 'add-learner-node', nodeId: 9 }] })
  leader.pass(leader.peer.work())
  assert.deepEqual(
    leader.take().map(line => line.slice(0, 4)),
    ['2: a', '2: c', '3: a', '3: c'],
  )

  const handing = new Leader()
  handing.put('a')
  handing.acknowledge(2)
  handing.take()
  handing.peer.node.transferLeader(3)
  handing.pass(handing.peer.work())
  assert.deepEqual(handing.take(), ['3: a', '3: '])
  assert.deepEqual(
    only('MsgTimeoutNow', handing.acknowledge(3)).map(({ to }) => to),
    [3],
  )
})

test('appends in a joint configuration are sent at once', () => {
  const leader = new Leader({ confState: { votersOutgoing: [1, 2, 3] } })
  leader.put('a')
  assert.deepEqual(leader.take(), ['2: a', '3: a'])
})

test('appends above the size limit are sent at once', () => {
  const leader = new Leader()
  leader.put('x'.repeat(200 * 1024))
  leader.put('y'.repeat(200 * 1024))
  assert.deepEqual(
    leader.take().map(line => line.slice(0, 4)),
    ['2: x', '2: y', '3: x'],
  )
})

test('appends that are gathered when the leader stops are not sent', async () => {
  const leader = new Leader()
  leader.put('a')
  leader.take()
  leader.stop.abort()
  await leader.clock.advance(20)
  assert.deepEqual(leader.take(), [])
})

interface LeaderOptions {
  readonly voters?: readonly number[]
  readonly learners?: readonly number[]
  readonly confState?: Partial<ConfState>
  readonly acknowledging?: readonly number[]
}

/** Member 1 as the leader, with the messages that it sends. */
class Leader {
  readonly clock = new FakeClock()
  readonly stop = new AbortController()
  readonly messages: Message[] = []
  readonly peer: TestPeer
  readonly #first: MajorityFirst

  constructor({
    voters = [1, 2, 3],
    learners = [],
    confState = {},
    acknowledging = [...voters.filter(id => id !== 1), ...learners],
  }: LeaderOptions = {}) {
    this.peer = new TestPeer({ voters, learners, confState })
    this.#first = new MajorityFirst({
      raft: this.peer.node.raft,
      clock: this.clock,
      signal: this.stop.signal,
      send: message => this.messages.push(message),
    })
    this.pass(this.peer.lead())
    for (const id of acknowledging) this.acknowledge(id)
    if (acknowledging.length > 0) this.take()
  }

  put(text: string): void {
    this.pass(this.peer.propose(text))
  }

  acknowledge(from: number): readonly Message[] {
    const messages = this.peer.acknowledge([from])
    this.#first.acknowledged(from)
    this.pass(messages)
    return messages
  }

  pass(messages: readonly Message[]): void {
    for (const message of messages) if (!isCommitOnly(this.peer.node, message)) this.#first.send(message)
  }

  /** The appends sent since the last call: receiver and texts. */
  take(): readonly string[] {
    const sent = only('MsgApp', this.messages.splice(0)).map(({ to, entries }) => ({
      to,
      text: entries.map(({ type, data }) => (type === 'normal' ? textOf(data) : 'change')).join(' '),
    }))
    return sent.sort((a, b) => a.to - b.to).map(({ to, text }) => `${to}: ${text}`)
  }
}
