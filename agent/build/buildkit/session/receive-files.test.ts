import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { FilePacket } from '../../../../src/api/generated/buildkit/filesync.ts'
import { encode } from '../../../../src/api/codec/codec.ts'
import type { BuildClient } from './client-session.ts'
import { folderSender, PACKET, selectionOf } from './receive-files.ts'

/** A client that answers each request at once with all pieces of a file. @param calls gets the metadata of each */
function clientWith(files: readonly (readonly string[])[], calls: unknown[] = []): BuildClient {
  const unused = (): never => assert.fail('no such calls')
  return {
    unary: unused,
    stream: unused,
    onClose: unused,
    batches: async function* (_method, requests, options) {
      calls.push(options?.metadata)
      yield [...files.map((_, id) => ({ stat: { path: `${id}` } })), {}].map(packet => encode('FilePacket', packet))
      for await (const batch of requests as AsyncIterable<readonly FilePacket[]>)
        for (const { type, id } of batch) {
          if (type === PACKET.end) return
          for (const piece of [...(files[id] ?? []), ''])
            yield [encode('FilePacket', { type: PACKET.data, id, data: Buffer.from(piece) })]
        }
    },
  }
}

test('a reader that is slower than the client gets all of a file, up to the limit that it has set', async () => {
  const sender = folderSender(clientWith([['one ', 'two ', 'three'], ['four']]), 'c', new AbortController().signal)
  using transfer = sender(selectionOf({}), () => undefined)
  await transfer.listed
  const [first, second] = [transfer.requestContents(0, 100), transfer.requestContents(1, 2)]
  let text = ''
  for (let pieces = await first.next(); pieces !== undefined; pieces = await first.next()) {
    for (let turn = 0; turn < 50; turn++) await setImmediate()
    text += Buffer.concat(pieces).toString()
  }
  assert.deepEqual([text, Buffer.from(await second.whole()).toString()], ['one two three', 'fo'])
})

test('paths reach the client cleaned and escaped, and the root among them means all files', async () => {
  const calls: unknown[] = []
  const sender = folderSender(clientWith([], calls), 'c', new AbortController().signal)
  for (const paths of [['./b/', '/a*', '../b'], ['a', '.'], ['é ']]) {
    using transfer = sender(selectionOf({ paths }), () => undefined)
    await transfer.listed
  }
  assert.deepEqual(calls, [
    { 'dir-name': ['c'], followpaths: ['a*', 'b'] },
    { 'dir-name': ['c'] },
    { 'dir-name': ['c'], followpaths: ['%C3%A9%20'], 'followpaths-encoded': '1' },
  ])
})
