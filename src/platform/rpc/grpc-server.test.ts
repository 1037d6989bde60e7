import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import http2 from 'node:http2'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { setInterval as every, setTimeout as sleep } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { once } from 'node:events'
import { streamOf, unaryHandler, type RpcMethod } from '../../base/rpc.ts'
import { createTestCluster } from '../../../test/support/test-cluster.ts'
import { until } from '../../../test/support/until.ts'
import { MemoryLogger } from '../log/memory-logger.ts'
import { fixedCredentials, RenewableCredentials, type CredentialsSource } from './credentials-source.ts'
import { GrpcClient } from './grpc-client.ts'
import { createInsecureDialer, GrpcDialer } from './grpc-dialer.ts'
import { GrpcServer } from './grpc-server.ts'
import { WINDOW_BYTES, KEEPALIVE_TIME_MS, KEEPALIVE_TIMEOUT_MS } from './rpc-limits.ts'

const encode = (text: string): Uint8Array => new TextEncoder().encode(text)
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
const codec = { encodeRequest: encode, decodeRequest: decode, encodeResponse: encode, decodeResponse: decode }
const WHO: RpcMethod<string, string> = { path: 'test.v1.Test/Who', kind: 'unary', ...codec }
const HOLD: RpcMethod<string, string> = { path: 'test.v1.Test/Hold', kind: 'bidi', ...codec }

async function serve(credentials: CredentialsSource): Promise<{ server: GrpcServer; address: string }> {
  const server = new GrpcServer({ credentials, logger: new MemoryLogger() })
  server.handle(
    WHO,
    unaryHandler(async (_, { identity }) => JSON.stringify(identity ?? 'nobody')),
  )
  server.handle(HOLD, async function* (requests) {
    for await (const text of requests) yield text
  })
  return { server, address: `127.0.0.1:${await server.listen('127.0.0.1:0')}` }
}

const HOME = createTestCluster('home')
const AWAY = createTestCluster('away')
const STALL_MS = 300

test('a server refuses a client certificate of another cluster', async () => {
  await using server = (await serve(fixedCredentials(HOME.node('m', 'manager')))).server
  const address = `127.0.0.1:${await server.listen('127.0.0.1:0')}`
  const stranger = { ...AWAY.node('w', 'worker'), rootCertsPem: HOME.root.certPem }
  await using client = new GrpcDialer({ credentials: fixedCredentials(stranger) }).dial(address)
  await assert.rejects(client.unary(WHO, '', { timeoutMs: 3_000 }), { kind: 'unavailable' })
})

test('a server that stops during a handshake does not serve that connection', async () => {
  const { server, address } = await serve(fixedCredentials(HOME.node('m', 'manager')))
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1')
  await once(socket, 'connect')
  // Connections are accepted in order, so the first one is accepted once a later one has been served.
  await using later = new GrpcDialer({ credentials: fixedCredentials(HOME.node('w', 'worker')) }).dial(address)
  await later.unary(WHO, '')
  await server[Symbol.asyncDispose]()
  const secure = connectTls({ socket, rejectUnauthorized: false, ALPNProtocols: ['h2'] }).on('error', () => {})
  const isServed = await new Promise(resolve =>
    secure.on('data', () => resolve(true)).on('close', () => resolve(false)),
  )
  secure.destroy()
  assert.equal(isServed, false)
})

test('a client refuses a server of another cluster, and a worker that poses as a manager', async () => {
  const credentials = fixedCredentials(HOME.node('w', 'worker'))
  for (const impostor of [AWAY.node('m', 'manager'), HOME.node('w2', 'worker')]) {
    const { server, address } = await serve(fixedCredentials(impostor))
    await using _ = server
    await using client = new GrpcDialer({ credentials }).dial(address)
    await assert.rejects(client.unary(WHO, '', { timeoutMs: 3_000 }), { kind: 'unavailable' })
  }
})

test('the insecure dialer reaches any server anonymously', async () => {
  const { server, address } = await serve(fixedCredentials(HOME.node('m', 'manager')))
  await using _ = server
  await using client = createInsecureDialer().dial(address)
  assert.equal(await client.unary(WHO, ''), '"nobody"')
})

/** Requests of a streaming call: 'before', then the sent values; undefined ends them. */
function dialogue(): { readonly requests: AsyncIterable<string>; readonly send: (text: string | undefined) => void } {
  let resolveNext: (text: string | undefined) => void = () => {}
  const requests = (async function* () {
    for (
      let text: string | undefined = 'before';
      text !== undefined;
      text = await new Promise<string | undefined>(resolve => {
        resolveNext = resolve
      })
    )
      yield text
  })()
  return { requests, send: text => resolveNext(text) }
}

test('after a certificate renewal new calls use the new certificates, and live ones continue', async () => {
  const serverCredentials = new RenewableCredentials(HOME.node('m', 'manager'))
  const { server, address } = await serve(serverCredentials)
  await using _ = server
  const clientCredentials = new RenewableCredentials(HOME.node('w', 'worker'))
  await using client = new GrpcDialer({ credentials: clientCredentials }).dial(address)
  const { requests, send } = dialogue()
  const got: string[] = []
  for await (const text of client.stream(HOLD, requests)) {
    got.push(text)
    if (got.length > 1) break
    assert.match(await client.unary(WHO, ''), /"role":"worker"/)
    // Both switch to another cluster, so only the new credentials work.
    serverCredentials.renew(AWAY.node('m', 'manager'))
    clientCredentials.renew(AWAY.node('w', 'manager'))
    assert.match(await client.unary(WHO, ''), /"clusterId":"away"/)
    send('after')
  }
  assert.deepEqual(got, ['before', 'after'])
})

test('a connection outlasts a busy process, and ends when the server falls silent', async t => {
  const { server, address } = await serve(fixedCredentials(HOME.node('m', 'manager')))
  await using _ = server
  const passing = createServer().listen(0, '127.0.0.1')
  t.after(() => passing.close())
  await once(passing, 'listening')
  const dialer = new GrpcDialer({ credentials: fixedCredentials(HOME.node('w', 'worker')) })
  await using client = dialer.dial(`127.0.0.1:${(passing.address() as { port: number }).port}`)
  const { requests, send } = dialogue()
  const answers = client.stream(HOLD, requests)[Symbol.asyncIterator]()
  const first = answers.next()
  const [socket] = (await once(passing, 'connection')) as [Socket]
  const onward = connect(Number(address.split(':')[1]), '127.0.0.1')
  for (const each of [socket, onward]) t.after(() => each.destroy())
  socket.pipe(onward).pipe(socket)
  await first
  await sleep(KEEPALIVE_TIME_MS / 2)
  // The next bytes are a keepalive, whose answer this process is too busy to read in time.
  await once(socket, 'data')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, KEEPALIVE_TIMEOUT_MS + 100)
  send('after')
  assert.equal((await answers.next()).value, 'after')
  onward.unpipe()
  await assert.rejects(answers.next(), { kind: 'unavailable' })
})

test('after its process was suspended a client reconnects, and calls in flight continue', async () => {
  const { server, address: serverAddress } = await serve(fixedCredentials(HOME.node('m', 'manager')))
  await using _ = server
  let connections = 0
  const passing = createServer(socket => {
    connections++
    const onward = connect(Number(serverAddress.split(':')[1]), '127.0.0.1')
    for (const each of [socket, onward])
      each.on('error', () => {
        each.destroy()
      })
    socket.pipe(onward).pipe(socket)
  })
  await new Promise<void>(resolve => {
    passing.listen(0, '127.0.0.1', resolve)
  })
  const address = `127.0.0.1:${(passing.address() as { port: number }).port}`
  await using client = new GrpcClient({
    address,
    credentials: fixedCredentials(HOME.node('w', 'worker')),
    stallMs: STALL_MS,
  })
  const stop = (): void => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS + 1)
  }
  const { requests, send } = dialogue()
  const got: string[] = []
  for await (const text of client.stream(HOLD, requests)) {
    got.push(text)
    if (got.length > 1) break
    stop()
    assert.match(await client.unary(WHO, ''), /worker/)
    assert.equal(connections, 2)
    send('after')
  }
  assert.deepEqual(got, ['before', 'after'])
  passing.close()
  await client[Symbol.asyncDispose]()
})

test(
  'a silent server is unavailable after the connect timeout, and the next call opens a new connection',
  { timeout: 15_000 },
  async () => {
    const sockets: Socket[] = []
    let onSocket = (): void => {}
    const silent = createServer(socket => {
      sockets.push(socket)
      socket.on('error', () => {}) // the client gives it up
      onSocket()
    })
    await new Promise<void>(resolve => {
      silent.listen(0, '127.0.0.1', resolve)
    })
    const { port } = silent.address() as { port: number }
    await using client = new GrpcDialer({ credentials: fixedCredentials(HOME.node('w', 'worker')) }).dial(
      `127.0.0.1:${port}`,
    )
    await assert.rejects(
      async () => {
        for await (const _ of client.stream(HOLD, streamOf('x'))) assert.fail('nothing answers')
      },
      { kind: 'unavailable', code: 'rpc-not-connected' },
    )
    assert.equal(sockets.length, 1)
    const another = new Promise<void>(resolve => {
      onSocket = resolve
    })
    const second = assert.rejects(client.unary(WHO, '', { timeoutMs: 1_000 }))
    await another
    await second
    silent.close()
    for (const socket of sockets) socket.destroy()
    await client[Symbol.asyncDispose]()
  },
)

test("clients may send as much ahead as the server's window allows", async () => {
  const credentials = fixedCredentials(HOME.node('m', 'manager'))
  await using server = new GrpcServer({ credentials, logger: new MemoryLogger() })
  const path = join(mkdtempSync(join(tmpdir(), 'window-')), 'socket')
  await server.listen(`unix:${path}`)
  const session = http2.connect('http://localhost', { createConnection: () => connect(path) })
  await until(() => session.remoteSettings.initialWindowSize === WINDOW_BYTES)
  await until(() => (session.state.remoteWindowSize ?? 0) >= WINDOW_BYTES)
  session.destroy()
  rmSync(dirname(path), { recursive: true })
})

test('calls that send much in both directions at once do not block their connection', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'rpc-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const credentials = fixedCredentials(HOME.node('m', 'manager'))
  const { server, address } = await serve(credentials)
  await using _ = server
  const local = `unix:${join(folder, 's')}`
  await server.listen(local)
  const pieces = Array.from({ length: 16 }, () => 'x'.repeat(WINDOW_BYTES / 2))
  for (const target of [local, address]) {
    await using client = new GrpcDialer({ credentials }).dial(target)
    const echoed = async (): Promise<number> => {
      let count = 0
      for await (const piece of client.stream(HOLD, streamOf(...pieces))) if (piece === pieces[0]) count++
      return count
    }
    assert.deepEqual(await Promise.all([echoed(), echoed(), echoed()]), [16, 16, 16])
  }
})

test("a stream's handler can find out that the root of its connection is no longer trusted", async () => {
  let credentials = HOME.node('m', 'manager')
  await using server = new GrpcServer({ credentials: { current: () => credentials }, logger: new MemoryLogger() })
  server.handle(HOLD, async function* (_, { checkConnection }) {
    checkConnection?.()
    yield 'trusted'
    credentials = AWAY.node('m', 'manager')
    checkConnection?.()
    yield 'still trusted'
  })
  const address = `127.0.0.1:${await server.listen('127.0.0.1:0')}`
  await using client = new GrpcDialer({ credentials: fixedCredentials(HOME.node('w', 'worker')) }).dial(address)
  await assert.rejects(client.unary(HOLD, ''), { code: 'certificate-of-old-root' })
  assert.equal(credentials.rootCertsPem, AWAY.root.certPem)
})

test('a slow reader gets all responses of a call that the server has ended while requests still come', async () => {
  await using server = new GrpcServer({
    credentials: fixedCredentials(HOME.node('m', 'manager')),
    logger: new MemoryLogger(),
  })
  const responses = Array.from({ length: 100 }, (_, at) => String(at))
  server.handle(HOLD, async function* () {
    yield* responses
  })
  const address = `127.0.0.1:${await server.listen('127.0.0.1:0')}`
  await using client = new GrpcDialer({ credentials: fixedCredentials(HOME.node('w', 'worker')) }).dial(address)
  const got: string[] = []
  for await (const text of client.stream(HOLD, every(1, 'more'))) got.push(await sleep(2, text))
  assert.deepEqual(got, responses)
})

test('a client that was closed between two attempts to connect keeps no connection', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-closed-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 's')
  const client = createInsecureDialer().dial(`unix:${path}`)
  await assert.rejects(client.unary(WHO, ''), { code: 'rpc-refused' })
  await client[Symbol.asyncDispose]()
  const open = new Set<Socket>()
  const server = createServer(socket => open.add(socket.resume().on('close', () => open.delete(socket))))
  t.after(() => server.close())
  t.after(() => open.forEach(socket => socket.destroy()))
  // grpc-js makes the attempt that it had planned.
  await once(server.listen(path), 'connection')
  await until(() => open.size === 0)
})
