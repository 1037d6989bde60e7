import assert from 'node:assert/strict'
import { once } from 'node:events'
import { link, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { request } from 'node:https'
import { createServer, connect } from 'node:net'
import type { SecureContextOptions } from 'node:tls'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { createCertificateRequest } from '../../ca/certificate-request.ts'
import { signNodeCertificate } from '../../ca/node-certificate.ts'
import { createRootCa } from '../../ca/root-ca.ts'
import { ShoalError } from '../../base/errors.ts'
import { CryptoRandom } from '../../platform/clock/crypto-random.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { HttpServer } from './http-server.ts'
import { json } from './reply.ts'
import { route, type Route } from './route.ts'
import { Router } from './router.ts'
import { ReplySender } from './send-reply.ts'
import { WebSocketUpgrader } from './websocket.ts'

const clock = new SystemClock()

function newServer(logger = new MemoryLogger(), more: readonly Route[] = []): HttpServer {
  const routes = [
    ...more,
    route('GET', '/hello', () => json({ hello: 'world' })),
    route('POST', '/refuses', async request => {
      for await (const _chunk of request.body) throw new ShoalError('invalid-argument', 'bad-parameter', 'not this one')
      return json({})
    }),
    route('GET', '/fails', () => {
      throw new Error('broken inside')
    }),
  ]
  return new HttpServer({
    router: new Router(routes),
    sender: new ReplySender(clock, new WebSocketUpgrader()),
    logger,
    clock,
    headers: { 'X-Test': '1' },
  })
}

async function inFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'shoal-http-'))
  try {
    await work(folder)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

test('a stale socket file is replaced, with the requested permissions', async () =>
  inFolder(async folder => {
    const path = join(folder, 'api.sock')
    const left = createServer()
    await new Promise<void>(resolve => {
      left.listen(path, resolve)
    })
    await using first = newServer()
    await assert.rejects(first.listen(path), (error: ShoalError) => error.code === 'address-in-use')
    // Renaming keeps the file when its owner closes, like one that a killed daemon leaves behind.
    const stale = join(folder, 'stale.sock')
    await link(path, stale)
    await new Promise(resolve => {
      left.close(resolve)
    })
    await first.listen(`unix://${stale}`, { socketMode: 0o600 })
    assert.equal((await stat(stale)).mode & 0o777, 0o600)
  }))

test('a burst of connections waits while the server is busy', async () =>
  inFolder(async folder => {
    const path = join(folder, 'api.sock')
    await using server = newServer()
    await server.listen(path)
    const count = Math.min(600, Number(await readFile('/proc/sys/net/core/somaxconn', 'utf8')))
    const clients = Array.from({ length: count }, () => connect(path))
    const results = await Promise.allSettled(clients.map(client => once(client, 'connect')))
    for (const client of clients) client.destroy()
    assert.equal(results.filter(({ status }) => status === 'fulfilled').length, count)
  }))

test('pipelined requests are all cancelled when their client leaves', { timeout: 30_000 }, async () => {
  const cancelled: Promise<unknown>[] = []
  await using server = newServer(undefined, [
    route('GET', '/waits', async ({ signal }) => {
      if (cancelled.push(once(signal, 'abort')) === 2) client.destroy()
      return json(await Promise.all(cancelled))
    }),
  ])
  const client = connect(await server.listen('tcp://127.0.0.1:0'), '127.0.0.1')
  client.write('GET /waits HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(2))
  await once(client, 'close')
  assert.equal((await Promise.all(cancelled)).length, 2)
})

test('listening on the path of a plain file fails and keeps the file', async () =>
  inFolder(async folder => {
    const path = join(folder, 'file')
    await writeFile(path, 'precious')
    await using server = newServer()
    await assert.rejects(server.listen(`unix://${path}`), (error: ShoalError) => error.code === 'address-in-use')
    assert.equal(await readFile(path, 'utf8'), 'precious')
  }))

test('invalid listen addresses are refused', async () => {
  await using server = newServer()
  for (const address of ['tcp://localhost', 'tcp://x:99999', 'http://x:1', 'x']) {
    await assert.rejects(server.listen(address), (error: ShoalError) => error.code === 'bad-listen-address', address)
  }
})

test('the server listens on TCP, and answers an unexpected failure with 500 and its text', async () => {
  await using server = newServer()
  const port = await server.listen('tcp://127.0.0.1:0')
  const answer = await new Promise<string>(resolve => {
    const socket = connect(port, '127.0.0.1')
    let text = ''
    socket.on('data', chunk => {
      text += String(chunk)
    })
    socket.on('end', () => resolve(text))
    socket.write('GET /fails HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')
  })
  assert.match(answer, /^HTTP\/1\.1 500 /)
  assert.match(answer, /X-Test: 1/)
  assert.match(answer, /\{"message":"broken inside"\}/)
})

test('the server logs no query strings, which may have build passwords', async () => {
  const logger = new MemoryLogger()
  await using server = newServer(logger)
  const port = await server.listen('tcp://127.0.0.1:0')
  for (const path of ['/fails', '/hello', '/nowhere'])
    await exchange(port, [`GET ${path}?buildargs=hunter2 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`])
  const text = JSON.stringify(logger.lines)
  assert.match(text, /fails.*hello.*nowhere/)
  assert.doesNotMatch(text, /hunter2/)
})

test('with a client authority, TLS accepts only clients with its certificates', async () => {
  const random = new CryptoRandom()
  const root = createRootCa({ nowMs: clock.nowMs(), random })
  const pairOf = (caller: { readonly nodeId: string }, authority = root): { cert: string; key: string } => {
    const { csrPem, keyPem } = createCertificateRequest()
    return {
      cert: signNodeCertificate({
        csrPem,
        root: authority,
        identity: { ...caller, role: 'manager', clusterId: 'c' },
        nowMs: clock.nowMs(),
        random,
      }),
      key: keyPem,
    }
  }
  const own = pairOf({ nodeId: 'server' })
  await using server = newServer()
  const port = await server.listen('tcp://127.0.0.1:0', {
    tls: { certPem: own.cert, keyPem: own.key, clientCaPem: root.certPem },
  })
  const get = (pair: SecureContextOptions): Promise<number | string> =>
    new Promise(resolve => {
      request(
        { host: '127.0.0.1', port, path: '/hello', ca: root.certPem, servername: 'server', agent: false, ...pair },
        response => {
          response.resume()
          resolve(response.statusCode ?? 0)
        },
      )
        .on('error', () => resolve('refused'))
        .end()
    })
  assert.equal(await get(pairOf({ nodeId: 'client' })), 200)
  assert.equal(await get({}), 'refused')
  assert.equal(await get(pairOf({ nodeId: 'client' }, createRootCa({ nowMs: clock.nowMs(), random }))), 'refused')
  const with12 = (ciphers: string): Promise<number | string> =>
    get({ ...pairOf({ nodeId: 'client' }), maxVersion: 'TLSv1.2', ciphers })
  assert.equal(await with12('ECDHE-ECDSA-AES128-GCM-SHA256'), 200)
  assert.equal(await with12('ECDHE-ECDSA-AES128-SHA'), 'refused', 'a suite without authenticated encryption')
})

/** Sends the parts and returns the response. */
async function exchange(port: number, parts: readonly (string | Buffer)[]): Promise<string> {
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1')
    let text = ''
    socket.on('data', chunk => {
      text += String(chunk)
      if (text.endsWith('}\n')) socket.end()
    })
    socket.on('error', error => {
      text += `ERROR ${error.message}`
    })
    socket.on('close', () => resolve(text))
    for (const part of parts) socket.write(part)
  })
}

test('a client with a refused upload can read the error while it is still sending', async () => {
  await using server = newServer()
  const port = await server.listen('tcp://127.0.0.1:0')
  const chunk = Buffer.alloc(100_000)
  const answer = await exchange(port, [
    'POST /refuses HTTP/1.1\r\nHost: x\r\nContent-Length: 10000000\r\n\r\n',
    ...Array.from({ length: 100 }, () => chunk),
  ])
  assert.match(answer, /^HTTP\/1\.1 400 [\s\S]*\{"message":"not this one","code":"[a-z-]+"\}\n$/)
})

test('a malformed HTTP request gets an error that names the violated limit', async () => {
  await using server = newServer()
  const port = await server.listen('tcp://127.0.0.1:0')
  assert.match(
    await exchange(port, ['\u0016\u0003\u0001 garbage\r\n\r\n']),
    /^HTTP\/1\.1 400 [\s\S]*\{"message":"malformed HTTP request"\}/,
  )
  assert.match(
    await exchange(port, [`GET / HTTP/1.1\r\nHost: x\r\nX: ${'x'.repeat(300_000)}\r\n\r\n`]),
    /^HTTP\/1\.1 431 [\s\S]*\{"message":"the request's headers are larger than 262144 bytes"\}/,
  )
})

test('the server notices that a client left a stream, even with an unread body', async () =>
  inFolder(async folder => {
    const path = join(folder, 'api.sock')
    let leave = (): void => undefined
    const left = new Promise<void>(resolve => (leave = resolve))
    const routes = [
      route('POST', '/follow', ({ signal }) => {
        signal.addEventListener('abort', leave)
        return { kind: 'stream', contentType: 'text/plain', stream: new PassThrough() }
      }),
      route('POST', '/switch', () => ({ kind: 'upgrade', protocol: 'h2c', take: () => assert.fail('was switched') })),
    ]
    await using server = newServer(new MemoryLogger(), routes)
    await server.listen(path)
    const body = `Content-Length: 1000000\r\n\r\n${'a'.repeat(500_000)}`
    const client = connect(path)
    client.write(`POST /follow HTTP/1.1\r\nHost: x\r\n${body}`)
    await once(client, 'data')
    client.destroy()
    await left

    const switching = connect(path)
    switching.on('error', () => undefined)
    switching.write(`POST /switch HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n${body}`)
    const [answer] = (await once(switching, 'data')) as [Buffer]
    assert.match(answer.toString(), /^HTTP\/1.1 400 /)
    switching.destroy()
  }))
