import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import test from 'node:test'
import { SilentPeers } from './silent-peers.ts'

test('a connection that sends nothing is closed, and one that sends keepalives stays', async t => {
  using peers = new SilentPeers(10_000, 20)
  const server = net.createServer(socket => peers.add(socket.resume())).listen(0, '127.0.0.1')
  t.after(() => server.close())
  await once(server, 'listening')
  const { port } = server.address() as net.AddressInfo
  const talking = net.connect(port, '127.0.0.1').setNoDelay().resume()
  const keepalives = setInterval(() => talking.write('.'), 20)
  t.after(() => {
    clearInterval(keepalives)
    talking.destroy()
  })
  for (let round = 0; round < 2; round++) await once(net.connect(port, '127.0.0.1').resume(), 'close')
  assert.equal(talking.readyState, 'open')
})
