import assert from 'node:assert/strict'
import test from 'node:test'
import { streamOf } from '../../../base/rpc.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { BlobServer, TOTAL_BYTES_PER_SECOND_MAX } from './blob-server.ts'

const REQUEST = { digest: '', offset: 0 }

test('all transfers of a manager share one rate limit', async () => {
  const clock = new FakeClock()
  const chunk = new Uint8Array(TOTAL_BYTES_PER_SECOND_MAX / 10)
  const server = new BlobServer({ clock, read: () => streamOf(...Array.from({ length: 10 }, () => chunk)) })
  let chunks = 0
  const receive = async (): Promise<void> => {
    for await (const _ of server.serve(REQUEST, new AbortController().signal)) chunks++
  }
  const transfers = Promise.all([receive(), receive()])
  await clock.advance(1_050)
  assert.equal(chunks, 10)
  await clock.advance(1_000)
  await transfers
})

test('a transfer whose reader has gone frees its place', async () => {
  const server = new BlobServer({ clock: new FakeClock(), read: () => streamOf(new Uint8Array(1), new Uint8Array(1)) })
  for (let transfers = 0; transfers < 50; transfers++) {
    const reader = new AbortController()
    assert.equal((await server.serve(REQUEST, reader.signal)[Symbol.asyncIterator]().next()).done, false)
    reader.abort()
  }
})
