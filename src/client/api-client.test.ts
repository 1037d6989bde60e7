import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startApi } from '../../test/support/fake-api.ts'
import { fakeBackends } from '../../test/support/fake-backends.ts'
import { ApiClient } from './api-client.ts'

test("an API error has the daemon's message, without its error code", async () => {
  await using api = await startApi(fakeBackends())
  const client = new ApiClient({ kind: 'unix', path: api.socketPath })
  await assert.rejects(client.get('/containers/none/json'), {
    kind: 'not-found',
    message: 'Error response from daemon: No such container: none',
  })
})

test('a client of another API version names that version, and its origin keeps its own', async () => {
  await using api = await startApi(fakeBackends())
  const client = new ApiClient({ kind: 'unix', path: api.socketPath })
  await assert.rejects(client.withVersion('1.99').get('/containers/json'), /client version 1\.99 is too new/)
  assert.deepEqual(await client.withVersion('').get('/containers/json'), await client.get('/containers/json'))
})
