import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import { text } from 'node:stream/consumers'
import test from 'node:test'
import { acceptWaiting } from './accept-waiting.ts'

test('connections that wait together are accepted in one turn, and know their peer', async t => {
  let turn = 0
  const server = net.createServer(socket => {
    socket.end(`${turn} ${socket.remoteAddress}`)
    setImmediate(() => turn++)
  })
  acceptWaiting(server)
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as net.AddressInfo
  const answers = await Promise.all(Array.from({ length: 20 }, () => text(net.connect(port, '127.0.0.1'))))
  assert.deepEqual([...new Set(answers)], ['0 127.0.0.1'])
})
