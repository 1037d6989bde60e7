import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { FakeClock } from '../clock/fake-clock.ts'
import { serveTunnel } from './serve-tunnel.ts'
import { reset, splice } from './tunnel-link.ts'
import { Tunnel } from './tunnel.ts'

async function listen(t: TestContext, accept: (socket: Socket) => void): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, socket => {
    t.after(() => socket.destroy())
    accept(socket.on('error', () => undefined))
  })
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

async function dial(port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
  await once(socket, 'connect')
  return socket
}

/** A local port, a tunnel, and a server behind it. */
async function forwarded(t: TestContext, serve: (socket: Socket) => void) {
  const clock = new FakeClock()
  const target = await listen(t, serve)
  const link = await dial(await listen(t, socket => serveTunnel(socket, dial, clock)))
  const tunnel = new Tunnel(link, clock)
  t.after(() => tunnel.destroy())
  const local = await listen(t, socket => {
    tunnel.connect(target).then(
      stream => splice(socket, stream),
      () => reset(socket),
    )
  })
  return { link, tunnel, open: () => dial(local) }
}

async function readAll(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = []
  await once(
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'end',
  )
  return Buffer.concat(chunks)
}

test('connections that all send and receive much at once keep their bytes', async t => {
  const { open } = await forwarded(t, socket => socket.pipe(socket))
  const data = randomBytes(2 ** 20)
  const echoes = await Promise.all(Array.from({ length: 12 }, async () => readAll((await open()).end(data))))
  assert.ok(echoes.every(echo => echo.equals(data)))
})

test('a client that has ended its half gets the answer, also if it has sent nothing', async t => {
  const { open } = await forwarded(t, socket => void readAll(socket).then(all => socket.end(`${all.length} bytes`)))
  assert.equal(String(await readAll((await open()).end('abc'))), '3 bytes')
  assert.equal(String(await readAll((await open()).end())), '0 bytes')
})

test('a server that has ended its half goes on reading', async t => {
  const received: Promise<Buffer>[] = []
  const { open } = await forwarded(t, socket => received.push(readAll(socket.end('hello'))))
  const socket = await open()
  assert.equal(String(await readAll(socket)), 'hello')
  const data = randomBytes(2 ** 20)
  socket.end(data)
  assert.ok((await received[0])?.equals(data))
})

test('a reset is passed on, and affects no other connection', async t => {
  const { open } = await forwarded(t, socket =>
    socket.on('data', data => (String(data) === 'reset' ? socket.resetAndDestroy() : socket.end(data))),
  )
  const [other, socket] = [await open(), await open()]
  socket.write('reset')
  await assert.rejects(readAll(socket), { code: 'ECONNRESET' })
  assert.equal(String(await readAll(other.end('still'))), 'still')
})

test('a broken tunnel resets both sides, so that no cut transfer looks whole', async t => {
  const accepted: Socket[] = []
  const { open, link } = await forwarded(t, socket => socket.write('part', () => accepted.push(socket)))
  const socket = await open()
  await once(socket, 'data')
  const ends = [socket, ...accepted].map(each => assert.rejects(readAll(each), { code: 'ECONNRESET' }))
  assert.equal(ends.length, 2)
  link.destroy()
  await Promise.all(ends)
})

test('a refused connection has the reason, and leaves the tunnel open', async t => {
  const { tunnel, open } = await forwarded(t, socket => socket.end('open'))
  await assert.rejects(tunnel.connect(0), { code: 'port-unreachable', message: /CONNECT localhost:PORT/ })
  assert.equal(String(await readAll(await open())), 'open')
})
