import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { createServer as createTlsServer } from 'node:tls'
import { certificatePair } from '../../test/support/certificate-pair.ts'
import { startApi } from '../../test/support/fake-api.ts'
import { fakeBackends } from '../../test/support/fake-backends.ts'
import { hasCode, ShoalError } from '../base/errors.ts'
import { ApiClient, apiError, hasRemoteCode, isOutOfSequence, isUnknownRoute } from './api-client.ts'
import { hasText } from './error-text.ts'

test("an API error has the daemon's message, without its error code", async () => {
  await using api = await startApi(fakeBackends())
  const client = new ApiClient({ kind: 'unix', path: api.socketPath })
  await assert.rejects(client.get('/containers/none/json'), {
    kind: 'not-found',
    message: 'Error response from daemon: No such container: none',
  })
})

test("an API error keeps the daemon's code, also when it is reworded", async () => {
  await using api = await startApi(fakeBackends())
  const cause = await new ApiClient({ kind: 'unix', path: api.socketPath })
    .get<string>('/none')
    .catch((error: unknown) => error)
  assert.ok(hasCode(cause, 'api-error'))
  assert.ok(hasRemoteCode(cause, 'page-not-found'))
  assert.ok(!hasRemoteCode(cause, 'plan-outdated'))
  assert.ok(hasRemoteCode(new ShoalError('not-found', 'api-error', 'reworded', { cause }), 'page-not-found'))
  assert.ok(!hasRemoteCode(new ShoalError('unknown', 'stack-failed', 'another error', { cause }), 'page-not-found'))
  assert.ok(!hasRemoteCode(new ShoalError('not-found', 'page-not-found', 'a local error'), 'page-not-found'))
})

test("unknown routes and stale updates are recognised by Shoal's code and by dockerd's text", () => {
  const answer = (status: number, body: string): Error => apiError(status, body, { kind: 'unix', path: '/none' }, '/')
  assert.ok(isUnknownRoute(answer(404, '{"message":"reworded","code":"page-not-found"}')))
  assert.ok(isUnknownRoute(answer(404, '{"message":"page not found"}')))
  assert.ok(isUnknownRoute(answer(404, '404 page not found\n')))
  assert.ok(!isUnknownRoute(answer(404, '{"message":"service web not found"}')))
  assert.ok(isOutOfSequence(answer(500, '{"message":"reworded","code":"out-of-sequence"}')))
  assert.ok(isOutOfSequence(answer(500, '{"message":"rpc error: code = Unknown desc = update out of sequence"}')))
  assert.ok(!isOutOfSequence(answer(500, '{"message":"other","code":2}')))
})

test('a client of another API version names that version, and its origin keeps its own', async () => {
  await using api = await startApi(fakeBackends())
  const client = new ApiClient({ kind: 'unix', path: api.socketPath })
  await assert.rejects(client.withVersion('1.99').get('/containers/json'), /client version 1\.99 is too new/)
  assert.deepEqual(await client.withVersion('').get('/containers/json'), await client.get('/containers/json'))
})

test("over TLS the daemon's certificate must name the host that the client connects to", async t => {
  const pair = Buffer.from(certificatePair('localhost'))
  const server = createServer({ cert: pair, key: pair }, (_, response) => response.end('{}')).listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const ask = (host: string): Promise<unknown> =>
    new ApiClient({ kind: 'tcp', host, port, tls: { ca: pair, rejectUnauthorized: true } }).get('/info')
  assert.deepEqual(await ask('localhost'), {})
  await assert.rejects(ask('127.0.0.1'), /IP: 127\.0\.0\.1 is not in the cert's list/)
})

test('an upgraded connection has no unfinished write, which would abort HTTP/2, after an early answer', async t => {
  const pair = Buffer.from(certificatePair('localhost'))
  const answer = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\nfirst'
  const server = createTlsServer({ cert: pair, key: pair }, socket => socket.resume().write(answer))
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const client = new ApiClient({ kind: 'tcp', host: 'localhost', port, tls: { ca: pair, rejectUnauthorized: true } })
  // The body is larger than the kernel's buffers, so that the answer overtakes it.
  const socket = await client.hijack('/grpc', { body: 'x'.repeat(2 ** 24) }, 'h2c')
  t.after(() => socket.end())
  assert.equal(socket.writableLength, 0)
  assert.equal(String(await once(socket, 'data')), 'first')
})

test('a refusal keeps its kind, and an image of another platform counts as missing', () => {
  assert.equal(apiError(403, 'refused', { kind: 'unix', path: '/none' }, '/nodes').kind, 'permission-denied')
  assert.ok(hasText('image with reference app was found but its platform (linux/amd64) does not match', 'noSuchImage'))
})
