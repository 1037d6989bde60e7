import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeCommented } from './decode-text.ts'

test('comments may have another encoding, other lines may not', () => {
  const comment = Buffer.from('# f\u00fcr alle\nRUN true # \u00e9\n', 'latin1')
  assert.deepEqual(decodeCommented(comment), {
    line: 2,
    column: 12,
    message: 'the byte 0xE9 is not UTF-8; save the file as UTF-8 (it may be Latin-1, Windows-1252 or GBK)',
  })
  assert.equal(decodeCommented(comment.subarray(0, 20)), '# f?r alle\nRUN true ')
})
