import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { untilAborted } from '../../base/async/abort.ts'
import { ShoalError } from '../../base/errors.ts'
import { unaryHandler, type RpcContext, type RpcMethod } from '../../base/rpc.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { MemoryNetwork } from '../../platform/rpc/memory-rpc.ts'
import { RepeatedCall, repeatedHandler } from './repeated-call.ts'

const encode = (text: string): Uint8Array => new TextEncoder().encode(text)
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
const codec = { encodeRequest: encode, decodeRequest: decode, encodeResponse: encode, decodeResponse: decode }
const unary: RpcMethod<string, string> = { path: 'test.v1.Test/One', kind: 'unary', ...codec }
const stream: RpcMethod<string, string> = { path: 'test.v1.Test/Many', kind: 'bidi', ...codec }

/** The server answers with the number of the gRPC call that carried the request. */
async function open(t: TestContext, { hasStream = true } = {}) {
  const clock = new FakeClock()
  const network = new MemoryNetwork({ clock })
  const signals: AbortSignal[] = []
  const answer = async (request: string, { signal }: RpcContext): Promise<string> => {
    if (!signals.includes(signal)) signals.push(signal)
    if (request === 'hang') await untilAborted(signal)
    if (request === 'wrong') throw new ShoalError('invalid-argument', 'session-invalid', 'wrong')
    if (request === 'no leader' || (request === 'stale' && signals.length === 1))
      throw new ShoalError('unavailable', 'not-leader', request)
    return `${request} ${signals.length}`
  }
  const server = network.createServer()
  server.handle(unary, unaryHandler(answer))
  if (hasStream) server.handle(stream, repeatedHandler(answer))
  await server.listen('m:1')
  t.after(() => server[Symbol.asyncDispose]())
  const life = new AbortController()
  const client = network.createDialer().dial('m:1')
  const calls = new RepeatedCall({ client, clock, stream, unary, timeoutMs: 5_000, signal: life.signal })
  assert.equal(await calls.call('first'), 'first 1')
  return { calls, clock, life, signals }
}

test('calls share one stream, however long the pause, and disposal ends it', async t => {
  const { calls, clock, signals } = await open(t)
  await clock.advance(60_000)
  assert.equal(await calls.call('next'), 'next 1')
  calls[Symbol.dispose]()
  await clock.advance(1)
  assert.equal(signals[0]?.aborted, true)
})

test('a server without the stream gets unary calls', async t => {
  const { calls } = await open(t, { hasStream: false })
  assert.equal(await calls.call('next'), 'next 2')
})

test('a refusal fails its call alone', async t => {
  const { calls } = await open(t)
  await assert.rejects(calls.call('wrong'), { code: 'session-invalid' })
  assert.equal(await calls.call('next'), 'next 2')
})

test('a call on a stream that has become unavailable is repeated once on a new one', async t => {
  const { calls, signals } = await open(t)
  assert.equal(await calls.call('stale'), 'stale 2')
  await assert.rejects(calls.call('no leader'), { code: 'not-leader' })
  assert.equal(signals.length, 3)
})

test('a late answer is not taken for that of the next call', async t => {
  const { calls, clock } = await open(t)
  await Promise.all([assert.rejects(calls.call('hang'), { code: 'deadline-exceeded' }), clock.advance(5_000)])
  assert.equal(await calls.call('next'), 'next 2')
})

test('the signal ends a call', async t => {
  const { calls, life } = await open(t)
  const call = calls.call('hang')
  life.abort(new Error('stop'))
  await assert.rejects(call, /stop/)
})
