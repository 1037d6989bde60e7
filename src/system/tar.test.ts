import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { PassThrough, Readable } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { test } from 'node:test'
import { createTarParser, packTar, startPacking } from './tar.ts'

const bytesOf = (...pieces: string[]): Readable => Readable.from(pieces.map(piece => Buffer.from(piece)))

test('tar and the parser read what was packed', async () => {
  const input = await buffer(
    packTar(async tar => {
      await tar.add({ name: 'dir/', type: 'directory' })
      await tar.add({ name: 'dir/é' }, Buffer.from('-one-').subarray(1, 4))
      await tar.addStream({ name: 'empty', size: 0 }, bytesOf())
      await tar.addStream({ name: 'stream', size: 3 }, bytesOf('t', 'wo'))
    }),
  )
  assert.equal(spawnSync('tar', ['-xO'], { input, encoding: 'utf8' }).stdout, 'onetwo')
  const parser = createTarParser()
  parser.end(input)
  const entries: string[] = []
  for await (const entry of parser)
    entries.push(`${entry.header.name}=${await text(entry as AsyncIterable<Uint8Array>)}`)
  assert.deepEqual(entries, ['dir/=', 'dir/é=one', 'empty=', 'stream=two'])
})

test('a failure while packing reaches the reader', async () => {
  const why = new Error('why')
  await assert.rejects(buffer(packTar(() => Promise.reject(why))), why)
  const broken = new Readable({ read: () => void broken.destroy(why) })
  await assert.rejects(buffer(packTar(tar => tar.addStream({ name: 'a', size: 1 }, broken))), why)
  await assert.rejects(buffer(packTar(tar => tar.addStream({ name: 'a', size: 9 }, bytesOf('short')))), /Size mismatch/)
})

test('a reader that goes away closes the source of the entry', async () => {
  const [source, out] = [new PassThrough(), new PassThrough()]
  const closed = new Promise(resolve => source.once('close', resolve))
  out.once('data', () => out.destroy())
  await assert.rejects(
    pipeline(
      startPacking(tar => tar.addStream({ name: 'a', size: 1 }, source)),
      out,
    ),
  )
  await closed
  assert.ok(source.destroyed)
})
