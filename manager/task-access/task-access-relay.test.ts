import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { RelayPart } from '../../src/api/generated/relay.ts'
import { hasCode, ShoalError } from '../../src/base/errors.ts'
import { Pipe } from '../../src/base/async/pipe.ts'
import { unaryHandler, type RpcContext } from '../../src/base/rpc.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { TaskAccessRelay } from './task-access-relay.ts'

/** One daemon that has asked for node n1, and what the node was summoned with. */
async function ask() {
  const clock = new FakeClock()
  let relayId = ''
  let summonses = 0
  const exchange = new TaskAccessRelay({
    clock,
    random: new SeededRandom(1),
    summon: unaryHandler(async request => {
      relayId = request.relayId
      summonses++
      return { nodeId: 'n1', hostname: 'host1', containerId: 'c1', here: false }
    }),
  })
  const out = new Pipe<RelayPart>(1)
  await out.put(make('RelayPart', { target: { ref: 'web.1' } }))
  const asked = exchange.ask(out, as('m1'))[Symbol.asyncIterator]() as AsyncIterator<RelayPart, undefined>
  assert.equal((await asked.next()).value?.found?.containerId, 'c1')
  const answer = async (nodeId: string) => {
    const input = new Pipe<RelayPart>(1)
    await input.put(make('RelayPart', { relayId }))
    return { input, heard: exchange.answer(input, as(nodeId))[Symbol.asyncIterator]() }
  }
  return { clock, exchange, out, asked, answer, summonses: () => summonses }
}

function as(nodeId: string): RpcContext {
  return {
    identity: { nodeId, role: 'worker', clusterId: 'c' },
    remoteAddress: 'x',
    isLocal: false,
    signal: new AbortController().signal,
    metadata: {},
  }
}
const text = (data: string): RelayPart => make('RelayPart', { data: new TextEncoder().encode(data) })
const read = (part: IteratorResult<RelayPart, unknown>): string =>
  part.done === true ? 'over' : part.value.end ? 'end' : new TextDecoder().decode(part.value.data)

test('each side hears the other one, also after one of them has said all', async () => {
  const { out, asked, answer } = await ask()
  const next = asked.next()
  const { input, heard } = await answer('n1')
  await out.put(text('in'))
  assert.equal(read(await heard.next()), 'in')
  out.close()
  assert.equal(read(await heard.next()), 'end')
  const last = heard.next()
  await input.put(text('out'))
  assert.equal(read(await next), 'out')
  input.close()
  assert.deepEqual([read(await asked.next()), read(await last)], ['over', 'over'])
})

test('a node that breaks off, does not come, or is another one, is told of', async () => {
  const isUnreachable = (error: unknown): boolean =>
    hasCode(error, 'node-unreachable') && (error as Error).message.includes('host1')
  const broken = await ask()
  const reading = broken.asked.next()
  const { input, heard } = await broken.answer('n1')
  void heard.next().catch(() => undefined)
  input.fail(new ShoalError('cancelled', 'cancelled', 'gone'))
  await assert.rejects(reading, isUnreachable)

  const silent = await ask()
  const waiting = silent.asked.next()
  await Promise.all([assert.rejects(waiting, isUnreachable), silent.clock.advance(5_000)])

  const other = await ask()
  const refused = other.asked.next()
  void (await other.answer('n2')).heard.next().catch(() => undefined)
  await assert.rejects(refused, isUnreachable)
})

test('a node finds nobody once whoever asked has left', async () => {
  const { asked, answer } = await ask()
  await asked.return?.(undefined)
  await assert.rejects((await answer('n1')).heard.next(), error => hasCode(error, 'no-such-relay'))
})

test('a summons without an answer is repeated, and only the first answer counts', async () => {
  const { clock, asked, answer, summonses } = await ask()
  const next = asked.next()
  await clock.advance(2_000)
  assert.equal(summonses(), 2)
  const { input, heard } = await answer('n1')
  void heard.next().catch(() => undefined)
  await input.put(text('out'))
  assert.equal(read(await next), 'out')
  await assert.rejects((await answer('n1')).heard.next(), error => hasCode(error, 'no-such-relay'))
})
