import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { MessageChannelEvents, MessageDialer } from '../../src/base/message-channel.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { PeerStream } from './peer-stream.ts'

const REFUSED = new ShoalError('unavailable', 'rpc-refused', 'b:1: no connection')

/** Connections in the second minute to an address at which each ends with `error`. */
function dialsPerMinute(error: ShoalError): Promise<number> {
  return runStream(events => events.onClosed(error))
}

/** Runs a stream for two minutes. @returns its connections in the second one */
async function runStream(answer: (events: MessageChannelEvents) => void, onGone = (): void => {}): Promise<number> {
  const [clock, logger] = [new FakeClock(), new MemoryLogger()]
  let dials = 0
  const dialer: MessageDialer = {
    dial: () => assert.fail('raft messages need no calls'),
    openMessages: (_address, _path, events) => {
      dials++
      clock.after(1, () => answer(events))
      return { send: () => true, [Symbol.dispose]: () => {} }
    },
  }
  const stream = new PeerStream({
    clock,
    logger,
    dialer,
    random: new SeededRandom(1),
    addr: 'b:1',
    greeting: make('RaftEnvelope', {}),
    onUnreachable: () => {},
    onRefused: () => {},
    onGone,
  })
  await using group = new TaskGroup(logger)
  group.run('stream', async signal => stream.run(signal))
  await clock.advance(60_000)
  dials = 0
  await clock.advance(60_000)
  return dials
}

test('an address at which another node or another cluster answers is dialled a few times a minute', async () => {
  for (const error of [
    new ShoalError('failed-precondition', 'member-mismatch', 'raft member 7 is not at this address'),
    new ShoalError('unavailable', 'rpc-not-connected', 'b:1: no connection: unable to verify the first certificate'),
  ])
    assert.ok((await dialsPerMinute(error)) <= 8, error.message)
})

test('a member that is down is dialled each second, so that it is found before an election', async () => {
  assert.ok((await dialsPerMinute(REFUSED)) >= 59)
})

test('a process that breaks further connections while it exits is reported as gone, once', async t => {
  const reset = new ShoalError('unavailable', 'rpc-unavailable', 'the connection was reset')
  const onGone = t.mock.fn()
  let dials = 0
  await runStream(events => {
    if (++dials === 1) events.onAccepted()
    events.onClosed(dials <= 2 ? reset : REFUSED)
  }, onGone)
  assert.equal(onGone.mock.callCount(), 1)
})
