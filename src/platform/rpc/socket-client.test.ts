import assert from 'node:assert/strict'
import { createServer, connect as dial, type Socket } from 'node:net'
import { once } from 'node:events'
import { test } from 'node:test'
import { AUTH_RPC, FILE_SYNC_RPC } from '../../api/generated/buildkit/methods.ts'
import { make } from '../../api/codec/codec.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { streamOf, unaryHandler } from '../../base/rpc.ts'
import { MemoryLogger } from '../log/memory-logger.ts'
import { fixedCredentials } from './credentials-source.ts'
import { GrpcServer } from './grpc-server.ts'
import { SocketClient } from './socket-client.ts'
import { until } from '../../../test/support/until.ts'

/** The side that opened the connection serves, the other one calls. */
async function reversed() {
  const server = new GrpcServer({ credentials: fixedCredentials({ rootCertsPem: '' }), logger: new MemoryLogger() })
  const listener = createServer().listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const accepted = once(listener, 'connection') as Promise<[Socket]>
  const opened = dial((listener.address() as { port: number }).port, '127.0.0.1')
  const [[socket]] = await Promise.all([accepted, once(opened, 'connect')])
  return {
    server,
    socket,
    serve: () => server.accept(opened),
    client: new SocketClient(socket),
    [Symbol.asyncDispose]: async () => {
      await server[Symbol.asyncDispose]()
      listener.close()
    },
  }
}

test('a connection can be called in the direction opposite to that in which it was opened', async () => {
  await using peers = await reversed()
  peers.server.handle(
    AUTH_RPC.credentials,
    unaryHandler(async ({ host }) => {
      if (host === 'unknown') throw new ShoalError('not-found', 'no-such-object', 'no such höst')
      return { username: `user of ${host}`, secret: 's' }
    }),
  )
  peers.server.handle(FILE_SYNC_RPC.diffCopy, async function* (packets) {
    for await (const packet of packets) yield { ...packet, id: packet.id + 1 }
  })
  peers.serve()
  assert.equal((await peers.client.unary(AUTH_RPC.credentials, { host: 'a' })).username, 'user of a')
  await assert.rejects(
    peers.client.unary(AUTH_RPC.credentials, { host: 'unknown' }),
    (error: unknown) =>
      hasCode(error, 'peer-call-failed') && (error as ShoalError).kind === 'not-found' && /höst/.test(String(error)),
  )
  const data = Buffer.alloc(300_000, 7)
  const packets = async function* () {
    for (let id = 0; id < 20; id++) yield make('FilePacket', { id, data })
  }
  let sum = 0
  for await (const { id, data: echoed } of peers.client.stream(FILE_SYNC_RPC.diffCopy, packets())) {
    assert.ok(Buffer.from(echoed).equals(data))
    sum += id
  }
  assert.equal(sum, 210)
})

test('a long series of small messages is read with pauses, a dialogue without', async t => {
  await using peers = await reversed()
  const pauses = t.mock.method((peers.socket as unknown as { _handle: { readStop(): void } })._handle, 'readStop').mock
  const answers = 100
  peers.server.handle(FILE_SYNC_RPC.diffCopy, async function* (packets) {
    for await (const { id: count } of packets)
      for (let id = 0; id < count; id++) {
        yield make('FilePacket', { id })
        await new Promise(resolve => setTimeout(resolve, 1))
      }
  })
  peers.serve()
  const ask = async (count: number): Promise<readonly number[]> => {
    const ids: number[] = []
    const requests = streamOf(make('FilePacket', { id: count }))
    for await (const { id } of peers.client.stream(FILE_SYNC_RPC.diffCopy, requests)) ids.push(id)
    return ids
  }
  for (let round = 0; round < answers; round++) assert.deepEqual(await ask(1), [0])
  assert.equal(pauses.callCount(), 0)
  assert.deepEqual(await ask(answers), [...Array(answers).keys()])
  assert(pauses.callCount() > 0)
})

test('a connection ends with the caller, also when that never spoke HTTP/2', async () => {
  // Servers of HTTP keep their half of a connection open.
  const listener = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
  await once(listener, 'listening')
  for (const greeting of ['', 'garbage'.repeat(50)]) {
    const accepted = once(listener, 'connection') as Promise<[Socket]>
    const opened = dial((listener.address() as { port: number }).port, '127.0.0.1')
    const [socket] = await accepted
    const client = new SocketClient(socket)
    const closed = new Promise<void>(resolve => client.onClose(resolve))
    opened.end(greeting).resume()
    await closed
    await until(() => socket.destroyed)
  }
  listener.close()
})
