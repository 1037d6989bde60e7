import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ChunkPosition } from './lend-body.ts'

/** Reads a whole chunked body. */
function contentsOf(body: string): string {
  let contents = ''
  for (let at = 0; ;) {
    const end = body.indexOf('\r\n', at)
    const size = parseInt(body.slice(at, end), 16)
    if (size === 0) return contents
    contents += body.slice(end + 2, end + 2 + size)
    assert.equal(body.slice(end + 2 + size, end + 4 + size), '\r\n')
    at = end + 4 + size
  }
}

test('a chunked body goes on from each position with what was read of it', () => {
  const body = 'b;name=value\r\nhello world\r\n1\r\n!\r\n0\r\n\r\n'
  const last = body.indexOf('0\r\n\r\n') + 1
  for (let at = 0; at <= body.length; at++)
    for (const piece of [1, 7, body.length]) {
      const position = new ChunkPosition()
      for (let from = 0; from < at; from += piece)
        position.advance(Buffer.from(body.slice(from, Math.min(from + piece, at))))
      const before = body.slice(0, at)
      const read = [body.slice(14, 25).slice(0, Math.max(0, at - 14)), before.length > 30 ? '!' : ''].join('')
      const begun = position.bodyFrom(Buffer.from(read))
      if (begun === undefined) assert.ok(read === '' || at > last, `position ${at}`)
      else assert.equal(contentsOf(begun.toString() + body.slice(at)), 'hello world!', `position ${at}`)
    }
})
