import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decode, ExtData } from '@msgpack/msgpack'
import { formatFluentdEvent } from './fluentd-sink.ts'
import { parseFluentdAddress, planFluentd } from './fluentd-options.ts'
import { formatGelf, gelfDatagrams } from './gelf-sink.ts'
import { planGelf } from './gelf-options.ts'
import { formatJournalEntry } from './journal-message.ts'
import type { LogMessage } from './log-sink.ts'
import { MessageSplitter } from './message-splitter.ts'
import { formatSyslog } from './syslog-message.ts'
import { parseAddress, planSyslog } from './syslog-options.ts'

const AT_NS = BigInt(new Date(2026, 0, 2, 3, 4, 5).getTime()) * 1_000_000n + 123_456_789n
const SENDER = { hostname: 'h1', pid: 42 }

function message(stream: number, line: string): LogMessage {
  return { stream, atNs: AT_NS, line: Buffer.from(line) }
}

function syslog(options: Readonly<Record<string, string>>, stream = 1): string {
  return formatSyslog(planSyslog(options, 'tag'), SENDER, message(stream, 'hello')).toString()
}

function rec(atNs: bigint, stream: number, text: string): Buffer {
  const head = Buffer.alloc(16)
  head.writeBigUInt64LE(atNs, 0)
  head[8] = stream
  head.writeUInt32BE(Buffer.byteLength(text), 12)
  return Buffer.concat([head, Buffer.from(text)])
}

test("syslog messages have dockerd's format", () => {
  assert.equal(syslog({}), '<30>Jan  2 03:04:05 tag[42]: hello\n')
  assert.equal(syslog({}, 2), '<27>Jan  2 03:04:05 tag[42]: hello\n')
  assert.equal(
    syslog({ 'syslog-format': 'rfc3164', 'syslog-facility': 'local0' }),
    '<134>Jan  2 03:04:05 h1 tag[42]: hello\n',
  )
  const iso = new Date(Number(AT_NS / 1_000_000n)).toISOString().slice(0, 19)
  assert.equal(syslog({ 'syslog-format': 'rfc5424' }), `<30>1 ${iso}Z h1 tag 42 tag - hello\n`)
  assert.equal(syslog({ 'syslog-format': 'rfc5424micro' }), `<30>1 ${iso}.123456Z h1 tag 42 tag - hello\n`)
  const framed = syslog({ 'syslog-format': 'rfc5424', 'syslog-address': 'tcp+tls://h' })
  assert.match(framed, /^(\d+) <30>1 /)
  assert.equal(Number(framed.split(' ')[0]), framed.length - framed.indexOf(' ') - 1)
})

test('syslog addresses get the default port of their protocol', () => {
  assert.deepEqual(parseAddress('udp://a'), { kind: 'udp', host: 'a', port: 514 })
  assert.deepEqual(parseAddress('tcp+tls://[fe80::1]:99'), { kind: 'tls', host: 'fe80::1', port: 99 })
  assert.deepEqual(parseAddress('unixgram:///run/log'), { kind: 'datagram', paths: ['/run/log'] })
  for (const bad of ['x', 'udp://', 'udp://a:b', 'http://a'])
    assert.throws(() => parseAddress(bad), { code: 'invalid-log-option' })
})

test('a journal field with a line feed includes its length', () => {
  const entry = formatJournalEntry({ CONTAINER_NAME: 'web' }, message(2, 'one'))
  assert.match(entry.toString(), /^MESSAGE=one\nCONTAINER_NAME=web\nPRIORITY=3\nSYSLOG_TIMESTAMP=.*Z\n$/)
  const binary = formatJournalEntry({ A: 'x\ny' }, { ...message(1, 'z'), part: { id: 'a', ordinal: 2, isLast: false } })
  assert.ok(
    binary.includes(Buffer.concat([Buffer.from('A\n'), Buffer.from([3, 0, 0, 0, 0, 0, 0, 0]), Buffer.from('x\ny\n')])),
  )
  assert.match(
    binary.toString(),
    /_PARTIAL_ID=a\nCONTAINER_PARTIAL_ORDINAL=2\nCONTAINER_PARTIAL_LAST=false\nCONTAINER_PARTIAL_MESSAGE=true\n/,
  )
})

test('the message splitter divides long lines, and resumes before unsent text', () => {
  const splitter = new MessageSplitter()
  const first = Buffer.concat([rec(1n, 1, 'a\nb'), rec(2n, 2, 'err\n')])
  const textOf = (messages: Iterable<LogMessage>): readonly string[] =>
    [...messages].map(
      ({ stream, line, part }) =>
        `${stream}:${line.length > 10 ? line.length : line.toString()}` +
        (part === undefined ? '' : `#${part.ordinal}${part.isLast ? '' : '+'}`),
    )
  assert.deepEqual(textOf(splitter.push(first, { inode: 7, offset: 100 })), ['1:a', '2:err'])
  assert.deepEqual(splitter.resumeAt({ inode: 7, offset: 100 + first.length }), { inode: 7, offset: 100 })
  assert.deepEqual(textOf(splitter.push(rec(3n, 1, 'c\n'), { inode: 8, offset: 0 })), ['1:bc'])
  assert.deepEqual(splitter.resumeAt({ inode: 8, offset: 18 }), { inode: 8, offset: 18 })
  assert.deepEqual(textOf(splitter.push(rec(4n, 1, `${'x'.repeat(40_000)}\nend`), { inode: 8, offset: 18 })), [
    '1:16384#1+',
    '1:16384#2+',
    '1:7232#3',
  ])
  assert.deepEqual(textOf(splitter.rest()), ['1:end'])
  const accents = splitter.push(rec(5n, 1, `x${'é'.repeat(9000)}\n`), { inode: 8, offset: 50_000 })
  assert.deepEqual(textOf(accents), ['1:16383#1+', '1:1618#2'], 'no character is split')
})

test("a Fluentd event has dockerd's fields, with a time in seconds or as EventTime", () => {
  const plan = planFluentd({}, 'web.tag', { container_id: 'c1', container_name: '/web', team: 'a' })
  const seconds = Number(AT_NS / 1_000_000_000n)
  assert.deepEqual(decode(formatFluentdEvent(plan, message(2, 'hello'))), [
    'web.tag',
    seconds,
    { source: 'stderr', log: 'hello', container_id: 'c1', container_name: '/web', team: 'a' },
    {},
  ])
  const precise = planFluentd({ 'fluentd-sub-second-precision': 'true' }, 't', {})
  const part = { id: 'p', ordinal: 2, isLast: true }
  const [, time, record, option] = decode(formatFluentdEvent(precise, { ...message(1, 'x'), part }, 'chunk')) as [
    string,
    ExtData,
    unknown,
    unknown,
  ]
  const bytes = Buffer.from(time.data as Uint8Array)
  assert.deepEqual([time.type, bytes.readUInt32BE(0), bytes.readUInt32BE(4)], [0, seconds, 123_456_789])
  assert.deepEqual(record, {
    source: 'stdout',
    log: 'x',
    partial_message: 'true',
    partial_id: 'p',
    partial_ordinal: '2',
    partial_last: 'true',
  })
  assert.deepEqual(option, { chunk: 'chunk' })
})

test('Fluentd addresses are parsed as in dockerd', () => {
  const local = { kind: 'tcp', host: '127.0.0.1', port: 24224 }
  for (const [text, address] of [
    ['', local],
    ['tcp://', local],
    ['example.com', { ...local, host: 'example.com' }],
    ['example.com:', { ...local, host: 'example.com' }],
    ['[::1]:123', { ...local, host: '::1', port: 123 }],
    ['tls://log.example', { kind: 'tls', host: 'log.example', port: 24224 }],
    ['unix:///run/f.sock:80', { kind: 'unix', path: '/run/f.sock:80' }],
  ] as const)
    assert.deepEqual(parseFluentdAddress(text), address)
  for (const [text, reason] of [
    ['://', 'missing protocol scheme'],
    ['unixgram://x', "unsupported scheme: 'unixgram'"],
    ['h/path', 'should not contain a path element'],
    ['h:65536', "invalid port: '65536'"],
    ['unix://', 'path is empty'],
  ] as const)
    assert.throws(() => parseFluentdAddress(text), { message: `invalid fluentd-address (${text}): ${reason}` })
})

test('a GELF message that exceeds a datagram is sent in numbered chunks', () => {
  const plan = planGelf({ 'gelf-address': 'udp://h:1' }, { _tag: 'web' })
  const text = formatGelf(plan, 'h1', message(2, 'x'.repeat(3000)))
  assert.ok(text !== undefined)
  assert.deepEqual(JSON.parse(text.toString()), {
    version: '1.1',
    host: 'h1',
    short_message: 'x'.repeat(3000),
    timestamp: Number(AT_NS / 1_000_000n) / 1000,
    level: 3,
    _tag: 'web',
  })
  const id = Buffer.from('12345678')
  const chunks = gelfDatagrams(text, id)
  assert.deepEqual(
    chunks.map(chunk => [chunk.readUInt16BE(0), chunk.subarray(2, 10).toString(), chunk[10], chunk[11]]),
    [0, 1, 2].map(index => [0x1e0f, '12345678', index, 3]),
  )
  assert.ok(chunks.every(({ length }) => length <= 1420))
  assert.deepEqual(Buffer.concat(chunks.map(chunk => chunk.subarray(12))), text)
  assert.deepEqual(gelfDatagrams(Buffer.from('short'), id), [Buffer.from('short')])
  assert.equal(formatGelf(plan, 'h1', message(1, '')), undefined)
})
