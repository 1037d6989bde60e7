import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decode, encode, type Packet } from 'dns-packet'
import { answerLocally, failureReply, fitDatagram, parseQuery, type LocalNames } from './dns-answer.ts'

const names: LocalNames = {
  addresses: name =>
    (
      { web: ['10.0.0.2'], many: Array.from({ length: 60 }, (_, at) => `10.0.1.${at}`), none: [] } as Record<
        string,
        string[]
      >
    )[name],
  reverse: address => (address === '10.0.0.2' ? 'web.net' : undefined),
}
const query = (name: string, type = 'A', more: object = {}): Packet =>
  parseQuery(encode({ type: 'query', id: 7, flags: 256, questions: [{ name, type: type as 'A' }], ...more })) as Packet
const answer = (packet: Packet): ReturnType<typeof decode> | undefined => {
  const bytes = answerLocally(packet, names, addresses => addresses)
  return bytes === undefined ? undefined : decode(bytes)
}

test('a local name is answered in upper or lower case, with the id and question of the query', () => {
  const reply = answer(query('WEB.'))
  assert.equal(reply?.id, 7)
  assert.equal(reply.questions?.[0]?.name.toLowerCase(), 'web')
  assert.deepEqual(
    reply.answers?.map(each => ('data' in each ? each.data : '')),
    ['10.0.0.2'],
  )
})

test('queries for other types of a local name get an empty answer and are not forwarded', () => {
  const reply = answer(query('web', 'AAAA'))
  assert.deepEqual([reply?.answers, (reply as { rcode?: string }).rcode], [[], 'NOERROR'])
})

test('a known name without addresses is answered with NXDOMAIN', () => {
  assert.equal((answer(query('none')) as { rcode?: string }).rcode, 'NXDOMAIN')
})

test('queries for unknown names and addresses are forwarded', () => {
  assert.equal(answer(query('example.org')), undefined)
  assert.equal(answer(query('9.9.9.9.in-addr.arpa', 'PTR')), undefined)
})

test('a PTR query for a local address returns its full name', () => {
  const reply = answer(query('2.0.0.10.in-addr.arpa', 'PTR'))
  assert.deepEqual(
    reply?.answers?.map(each => ('data' in each ? each.data : '')),
    ['web.net'],
  )
})

test('an answer that exceeds a datagram is truncated, unless the client accepts larger ones', () => {
  const small = query('many')
  const whole = answerLocally(small, names, addresses => addresses) as Buffer
  const cut = fitDatagram(small, whole)
  assert.ok(cut.length <= 512)
  assert.equal(decode(cut).flag_tc, true)
  const large = query('many', 'A', {
    additionals: [
      {
        type: 'OPT',
        name: '.',
        udpPayloadSize: 4096,
        flags: 0,
        options: [],
        extendedRcode: 0,
        ednsVersion: 0,
        flag_do: false,
      },
    ],
  })
  assert.equal(fitDatagram(large, whole), whole)
})

test('a malformed message is no query, and a failed query gets SERVFAIL', () => {
  assert.equal(parseQuery(Buffer.from('hello')), undefined)
  assert.equal(parseQuery(encode({ type: 'response', id: 1, questions: [{ name: 'web', type: 'A' }] })), undefined)
  assert.equal((decode(failureReply(query('x'))) as { rcode?: string }).rcode, 'SERVFAIL')
})
