/**
 * The undocumented parts of Node.js and of libraries that the product uses. Most users of them fall back silently, so
 * these tests are what fails when an upgrade changes one. The patches of grpc-js are tested in grpc-server.test.ts.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { fstatSync, readSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { connect, type AddressInfo, type Socket } from 'node:net'
import { Readable } from 'node:stream'
import { test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { TLSSocket } from 'node:tls'
import { getHeapSpaceStatistics } from 'node:v8'
import { descriptorOf } from '../../src/base/descriptors.ts'
import { missingInternals } from '../../src/base/node-internals.ts'
import { endByEmptyMessage } from '../../src/client/named-pipe.ts'
import { probeNodeInternals } from '../../src/http/server/hijack.ts'
import { trackBody } from '../../src/http/server/lend-body.ts'
import { sendBody, startReading, stopReading } from '../../src/http/server/lend-socket.ts'
import { loadAcmeLibrary } from '../../src/platform/acme/acme-library.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { limitHeapGrowth } from '../../src/platform/processes/old-generation.ts'
import { YoungGeneration } from '../../src/platform/processes/young-generation.ts'
import { keepReading } from '../../src/platform/rpc/keep-reading.ts'
import { ReadPace } from '../../src/platform/rpc/read-pace.ts'
import { agentFor } from '../../src/system/outgoing-http.ts'
import { listener, WebReceiver } from '../support/channel-servers.ts'
import { until } from '../support/until.ts'

const options = { timeout: 60_000 }
/** Long enough for a socket that still reads to take bytes from the kernel. */
const READ_MS = 50

async function socketPair(t: TestContext): Promise<{ readonly client: Socket; readonly server: Socket }> {
  const listening = await listener()
  const client = connect((listening.address() as AddressInfo).port, '127.0.0.1')
  const [accepted] = await Promise.all([once(listening, 'connection'), once(client, 'connect')])
  const [server] = accepted as [Socket]
  t.after(() => {
    client.destroy()
    server.destroy()
    listening.close()
  })
  return { client, server }
}

/** Sends one raw request to an HTTP server, and returns what its handler returns. */
async function serveOnce<T>(
  t: TestContext,
  request: string,
  handler: (incoming: IncomingMessage, response: ServerResponse) => T | Promise<T>,
): Promise<T> {
  const { client, server } = await socketPair(t)
  return new Promise<T>(resolve => {
    createServer((incoming, response) => resolve(handler(incoming, response))).emit('connection', server)
    client.write(request)
  })
}

test('the check at start finds every private property, and names those that a socket lacks', () => {
  assert.deepEqual(probeNodeInternals(), [])
  const _handle = { fd: 3, bytesRead: 0, bytesWritten: 0, readStart: () => 0, readStop: () => 0 }
  assert.deepEqual(missingInternals({ _handle }), [
    '_handle.writeQueueSize',
    'parser.getCurrentBuffer',
    'secureConnecting',
  ])
})

test("a socket's handle gives its descriptor, and leaves bytes in the kernel while stopped", options, async t => {
  const { client, server } = await socketPair(t)
  const fd = descriptorOf(server)
  assert.ok(fd !== undefined && fstatSync(fd).isSocket())
  stopReading(server)
  client.write('lent')
  await sleep(READ_MS)
  assert.equal(readSync(fd, Buffer.alloc(16)), 4)
  startReading(server)
  client.write('own')
  await until(() => server.readableLength === 3)
})

test("ReadPace stops and restarts the socket's handle", options, async t => {
  const { server } = await socketPair(t)
  const handle = Reflect.get(server, '_handle') as { reading: boolean; readStop(): void; readStart(): void }
  assert.equal(handle.reading, true)
  const [stop, start] = [t.mock.method(handle, 'readStop'), t.mock.method(handle, 'readStart')]
  const pace = new ReadPace(server)
  for (let count = 0; count < 100; count++) pace.arrived(1)
  assert.equal(stop.mock.callCount(), 1)
  await until(() => start.mock.callCount() === 1)
})

test("keepReading sees a stuck write in the handle's counters, and reads on", options, async t => {
  const { client, server } = await socketPair(t)
  const handle = Reflect.get(server, '_handle') as { bytesWritten: number; readStop(): void }
  // As Node's HTTP/2 does during a write.
  handle.readStop()
  const bytes = 64 * 2 ** 20
  server.write(Buffer.alloc(bytes))
  assert.equal(handle.bytesWritten, bytes)
  keepReading(server)
  client.write('more')
  await until(() => server.readableLength === 4)
})

test("the HTTP parser's current buffer shows where an upload begins", options, async t => {
  const request = 'PUT /archive HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab'
  const lendable = await serveOnce(t, request, trackBody)
  assert.equal(lendable?.position.bodyFrom(Buffer.from('ab'))?.toString(), '5\r\nab')
})

test('the HTTP server closes a connection by destroySoon, which lendBody replaces', options, async t => {
  const replacement = t.mock.fn()
  const socket = await serveOnce(t, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n', (incoming, response) => {
    incoming.socket.destroySoon = replacement
    response.setHeader('Connection', 'close').end()
    return incoming.socket
  })
  await until(() => replacement.mock.callCount() === 1)
  assert.ok(socket.writable)
})

test('a response says that it is chunked, so another process may write its body', options, async t => {
  const sendChunks = t.mock.fn(async () => undefined)
  await serveOnce(t, 'GET / HTTP/1.1\r\nHost: a\r\n\r\n', async (_incoming, response) => {
    response.flushHeaders()
    await until(() => response.writableLength === 0)
    await sendBody(Object.assign(Readable.from([]), { sendChunks }), response, () => t.signal)
  })
  assert.equal(sendChunks.mock.callCount(), 1)
})

test("a server's TLS socket is secureConnecting before its handshake", options, async t => {
  const socket = new TLSSocket((await socketPair(t)).server, { isServer: true })
  assert.equal(Reflect.get(socket, 'secureConnecting'), true)
  socket.destroy()
})

test('a socket with a replaced _final ends by an empty write, without a shutdown', options, async t => {
  const { client } = await socketPair(t)
  const handle = Reflect.get(client, '_handle') as {
    writeBuffer(request: object, bytes: Buffer): void
    shutdown(): void
  }
  const [write, shutdown] = [t.mock.method(handle, 'writeBuffer'), t.mock.method(handle, 'shutdown')]
  await once(endByEmptyMessage(client).end(), 'finish')
  assert.deepEqual(
    write.mock.calls.map(call => call.arguments[1].length),
    [0],
  )
  assert.equal(shutdown.mock.callCount(), 0)
})

test('a stream calls a _destroy that was replaced after its construction', t => {
  const stream = Readable.from([])
  const destroy = t.mock.method(stream, '_destroy')
  stream.destroy()
  assert.equal(destroy.mock.callCount(), 1)
})

test("V8 has the flags and the spaces by which the heap's growth is limited", async () => {
  const flags: string[] = []
  const record = (flag: string): number => flags.push(flag)
  const collections: (() => void)[] = []
  limitHeapGrowth({ afterFullCollection: callback => collections.push(callback) }, () => 2 ** 30, record)
  collections.pop()?.()
  const clock = new FakeClock()
  using _young = new YoungGeneration(clock, { busyShare: () => 1, heapBytes: () => 0 }, record, () => true)
  await clock.advance(10_000)
  assert.ok(flags.length >= 2)
  // Node.js refuses to start with an unknown flag.
  execFileSync(process.execPath, [...flags, '-e', '0'])
  const spaces = getHeapSpaceStatistics().map(space => space.space_name)
  assert.ok(spaces.includes('new_space') && spaces.includes('old_space'))
})

test('acme-client uses our interceptors, and does not wait out a Retry-After', options, async () => {
  await using authority = new WebReceiver(await listener())
  authority.answer = (_request, response) => response.writeHead(429, { 'retry-after': '1' }).end()
  const library = await loadAcmeLibrary(url => agentFor(url, {}), new FakeClock())
  const accountKey = await library.crypto.createPrivateEcdsaKey()
  const client = new library.Client({ directoryUrl: `http://${authority.place}/`, accountKey })
  await assert.rejects(client.getTermsOfServiceUrl(), { reason: 'limit', retryAfterMs: 1000 })
  assert.equal(authority.received.length, 1)
})
