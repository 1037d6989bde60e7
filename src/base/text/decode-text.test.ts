import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeText } from './decode-text.ts'

const TEXT = 'name: Zoë\nmark: ✓\n'
const utf16 = (text: string, mark: boolean, isBig: boolean): Buffer => {
  const bytes = Buffer.from(`${mark ? '\ufeff' : ''}${text}`, 'utf16le')
  return isBig ? bytes.swap16() : bytes
}

test('decodeText reads every encoding and line end that editors save', () => {
  const saved = {
    'UTF-8': Buffer.from(TEXT),
    'UTF-8 with a mark': Buffer.from(`\ufeff${TEXT}`),
    'UTF-16 of Windows': utf16(TEXT, true, false),
    'UTF-16, big end first': utf16(TEXT, true, true),
    'UTF-16 without a mark': utf16(TEXT, false, false),
    'UTF-16 without a mark, big end first': utf16(TEXT, false, true),
    CRLF: Buffer.from(TEXT.replaceAll('\n', '\r\n')),
    CR: Buffer.from(TEXT.replaceAll('\n', '\r')),
    'mixed line ends': Buffer.from(TEXT.replace('\n', '\r\n')),
  }
  for (const [name, bytes] of Object.entries(saved)) assert.equal(decodeText(bytes), TEXT, name)
  assert.equal(decodeText(Buffer.alloc(0)), '')
})

test('decodeText refuses other bytes and reports their position', () => {
  const latin1 = Buffer.from('a: b\r\nname: Zoë\r\n', 'latin1')
  const fault = decodeText(latin1)
  assert.ok(typeof fault === 'object')
  assert.deepEqual([fault.line, fault.column], [2, 9])
  assert.match(fault.message, /0xEB is not UTF-8; save the file as UTF-8/)
  assert.equal(typeof decodeText(Buffer.from([0x61, 0xc4, 0xe3, 0xba, 0xc3])), 'object')
  assert.equal(typeof decodeText(Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0])), 'object')
  assert.equal(typeof decodeText(Buffer.from([0xff, 0xfe, 0x00, 0xd8])), 'object')
})
