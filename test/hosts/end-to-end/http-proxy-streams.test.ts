/** Long and two-way requests through the HTTP ingress: nothing is held back, and each protocol gets through. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, request, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { connect, createServer as createServer2, type Http2Server } from 'node:http2'
import type { AddressInfo, Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { LoopbackProxy, route, stateOf } from '../../support/loopback-proxy.ts'

/** Of RFC 6455: proves that the task speaks the protocol. */
const WEBSOCKET = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'

let tasks: Server
let grpc: Http2Server
let proxy: LoopbackProxy

before(async () => {
  tasks = createServer(streamBack).listen(0, '127.0.0.1')
  tasks.on('upgrade', (got, socket: Socket) => {
    const accepted = createHash('sha1').update(`${got.headers['sec-websocket-key']}${WEBSOCKET}`).digest('base64')
    const lines = ['HTTP/1.1 101 Switching Protocols', 'Connection: Upgrade', 'Upgrade: websocket']
    socket.write(`${lines.join('\r\n')}\r\nSec-WebSocket-Accept: ${accepted}\r\n\r\n`)
    socket.pipe(socket)
  })
  grpc = createServer2().listen(0, '127.0.0.1')
  grpc.on('stream', (stream, headers) => {
    stream.respond({ ':status': 200, 'content-type': headers['content-type'] }, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
    stream.pipe(stream)
  })
  await Promise.all([once(tasks, 'listening'), once(grpc, 'listening')])
  const serve = (
    host: string,
    server: Server | Http2Server,
    protocol: 'http' | 'h2c',
  ): Parameters<typeof stateOf>[0] => [
    {
      serviceId: host,
      serviceName: host,
      route: route({ host, port: (server.address() as AddressInfo).port, protocol }),
      addresses: ['127.0.0.1'],
    },
  ]
  proxy = await LoopbackProxy.start(
    stateOf([...serve('stream.test', tasks, 'http'), ...serve('grpc.test', grpc, 'h2c')]),
  )
})
after(async () => {
  await dispose(proxy)
  tasks.closeAllConnections()
  tasks.close()
  grpc.close()
})

/** Answers each part of the body as soon as it comes. */
function streamBack(got: IncomingMessage, answer: ServerResponse): void {
  answer.writeHead(200, { 'Content-Type': 'text/event-stream' })
  answer.flushHeaders()
  got.pipe(answer)
}

test('parts of a request and of its answer pass at once', async () => {
  const sent = request({
    port: proxy.port,
    host: '127.0.0.1',
    method: 'POST',
    agent: false,
    headers: { host: 'stream.test' },
  })
  sent.flushHeaders()
  const [answer] = (await once(sent, 'response')) as [IncomingMessage]
  for (const part of ['data: one\n\n', 'data: two\n\n']) {
    sent.write(part)
    const [got] = (await once(answer, 'data')) as [Buffer]
    assert.equal(got.toString(), part)
  }
  sent.end()
})

test('a large upload passes whole', async () => {
  const body = Buffer.alloc(30_000_000, 'x')
  const answer = await proxy.fetch('http://stream.test/', { method: 'PUT', body })
  assert.equal(answer.body.length, body.length)
})

test('a WebSocket stays open both ways', async () => {
  const headers = { host: 'stream.test', Connection: 'Upgrade', Upgrade: 'websocket', 'Sec-WebSocket-Version': '13' }
  const key = { 'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==' }
  const sent = request({ port: proxy.port, host: '127.0.0.1', agent: false, headers: { ...headers, ...key } })
  sent.end()
  const [answer, socket] = (await once(sent, 'upgrade')) as [IncomingMessage, Socket]
  assert.equal(answer.statusCode, 101)
  for (const part of ['one', 'two']) {
    socket.write(part)
    assert.equal(String(((await once(socket, 'data')) as [Buffer])[0]), part)
  }
  socket.destroy()
})

test('gRPC calls get their trailers', async () => {
  const session = connect(`http://127.0.0.1:${proxy.port}`)
  const call = session.request({
    ':method': 'POST',
    ':path': '/a.B/c',
    ':authority': 'grpc.test',
    'content-type': 'application/grpc',
    te: 'trailers',
  })
  const trailers = once(call, 'trailers')
  call.write('one')
  assert.equal(String(((await once(call, 'data')) as [Buffer])[0]), 'one')
  call.end('two')
  assert.equal(await text(call), 'two')
  assert.equal(((await trailers) as [Readonly<Record<string, string>>])[0]['grpc-status'], '0')
  session.close()
})
