import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { ClientRequest, IncomingMessage } from 'node:http'
import { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { ConnectionPool } from './connection-pool.ts'

const OK = 'HTTP/1.1 200 OK\r\n'
const sized = (body: string): string => `${OK}Content-Length: ${body.length}\r\n\r\n${body}`

/** A pool whose connections record the requested paths. The test pushes the responses. */
function createPool() {
  const [connections, paths] = [[] as Duplex[], [] as string[]]
  const pool = new ConnectionPool(() => {
    const connection = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        paths.push(...chunk.toString().split(' ').slice(1, 2))
        done()
      },
    })
    connections.push(connection)
    return connection
  })
  return { pool, connections, paths }
}

async function bodyOf(outgoing: ClientRequest): Promise<string> {
  const [response] = (await once(outgoing.end(), 'response')) as [IncomingMessage]
  return text(response)
}

test('concurrent reads are sent on one connection before any response, and each gets its own', async () => {
  const large = 'H, and more'.repeat(2000)
  const chunked = `${OK}Transfer-Encoding: chunked\r\n\r\n2\r\nHi\r\n0\r\n\r\n`
  const responses = `${sized(sized('inner'))}${chunked}HTTP/1.1 204 No Content\r\n\r\n${sized(large)}${sized('last')}`
  for (const size of [3, 1000, responses.length]) {
    const { pool, connections, paths } = createPool()
    const asked = ['/a', '/b', '/c', '/d', '/e']
    const bodies = Promise.all(asked.map(path => bodyOf(pool.read({ path }))))
    await nextTurn()
    assert.deepEqual([connections.length, paths], [1, asked])
    for (let at = 0; at < responses.length; at += size) connections[0]?.push(responses.slice(at, at + size))
    assert.deepEqual(await bodies, [sized('inner'), 'Hi', '', large, 'last'])
  }
})

test('reads and other requests reuse an idle connection, but never share a busy one', async () => {
  const { pool, connections } = createPool()
  for (const kind of ['read', 'request', 'read', 'read', 'request', 'request'] as const) {
    const body = bodyOf(pool[kind]({}))
    await nextTurn()
    connections[0]?.push(sized(kind.repeat(50_000)))
    assert.equal(await body, kind.repeat(50_000))
  }
  assert.equal(connections.length, 1)
  for (const kind of ['request', 'read', 'request'] as const) pool[kind]({}).end()
  assert.equal(connections.length, 3)
})

test('a lost connection fails its unanswered reads with its error, and is not used again', async () => {
  const { pool, connections } = createPool()
  const bodies = ['/a', '/b', '/c'].map(path => bodyOf(pool.read({ path })).catch(({ message }: Error) => message))
  await nextTurn()
  connections[0]?.push(sized('whole') + sized('cut off').slice(0, -1))
  await nextTurn()
  connections[0]?.destroy(new Error('lost'))
  assert.deepEqual(await Promise.all(bodies), ['whole', 'aborted', 'lost'])
  pool.read({}).end()
  assert.equal(connections.length, 2)
})

test("a login shell's greeting fails all reads", async () => {
  const { pool, connections } = createPool()
  const failures = ['/a', '/b'].map(path => assert.rejects(bodyOf(pool.read({ path }))))
  await nextTurn()
  connections[0]?.push(`Hello\n${sized('a')}${sized('b')}`)
  await Promise.all(failures)
})
