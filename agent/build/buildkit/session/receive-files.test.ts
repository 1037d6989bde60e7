import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { FilePacket } from '../../../../src/api/buildkit/filesync.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { RpcMethod } from '../../../../src/base/rpc.ts'
import type { BuildClient } from './client-session.ts'
import { PACKET, receiveFiles } from './receive-files.ts'

/** A client that answers each request at once with all pieces of a file. */
function clientWith(files: Readonly<Record<string, readonly string[]>>): BuildClient {
  const packet = (value: Partial<FilePacket>): FilePacket => make('FilePacket', value)
  const serve = async function* (requests: AsyncIterable<FilePacket>): AsyncIterable<FilePacket> {
    for (const [path, pieces] of Object.entries(files))
      yield packet({ stat: make('SentFile', { path, mode: 0o644, size: pieces.join('').length }) })
    yield packet({})
    for await (const { type, id } of requests) {
      if (type === PACKET.end) return
      for (const piece of Object.values(files)[id] ?? [])
        yield packet({ type: PACKET.data, id, data: Buffer.from(piece) })
      yield packet({ type: PACKET.data, id })
    }
  }
  return {
    unary: () => Promise.reject(new Error('no calls')),
    stream: <Req, Res>(_method: RpcMethod<Req, Res>, requests: AsyncIterable<Req>) =>
      serve(requests as AsyncIterable<FilePacket>) as AsyncIterable<Res>,
    batches: async function* <Req>(method: RpcMethod<Req, unknown>, requests: AsyncIterable<Req>) {
      for await (const each of serve(requests as AsyncIterable<FilePacket>)) yield [method.encodeResponse(each)]
    },
    onClose: () => undefined,
  }
}

test('a reader that is slower than the client gets all of a file', async () => {
  const client = clientWith({ a: ['one ', 'two ', 'three'], b: ['four'] })
  const read: string[] = []
  for await (const { stat, contents } of receiveFiles(client, { folder: 'context' }, new AbortController().signal)) {
    let text = ''
    for await (const piece of contents) {
      for (let turn = 0; turn < 50; turn++) await setImmediate()
      text += Buffer.from(piece).toString()
    }
    read.push(`${stat.path}: ${text}`)
  }
  assert.deepEqual(read, ['a: one two three', 'b: four'])
})
