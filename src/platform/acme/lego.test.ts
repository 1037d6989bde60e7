import assert from 'node:assert/strict'
import { test } from 'node:test'
import { refusalIn } from './lego.ts'

const provider = { name: 'duckdns', variables: { DUCKDNS_TOKEN: 'to/ken+1', DUCKDNS_TTL: '60' }, resolvers: [] }

function refusalAfter(lastEntry: string): ReturnType<typeof refusalIn> {
  const log = `2030/01/01 00:00:00 [INFO] a step\n2030/01/01 00:00:01 Could not obtain certificates:\n\t${lastEntry}`
  return refusalIn(log, { provider, profile: undefined })
}

test("credentials that a provider quotes are taken out of lego's message", () => {
  const { message, reason } = refusalAfter(
    'duckdns: Get "https://dns.test/?token=to%2Fken%2B1&ttl=60": to/ken+1 is wrong',
  )
  assert.equal(message, 'lego: duckdns: Get "https://dns.test/?token=$DUCKDNS_TOKEN&ttl=60": $DUCKDNS_TOKEN is wrong')
  assert.equal(reason, 'provider')
})

test('a rate limit that lego meets is one of the authority', () => {
  const { message, reason } = refusalAfter(
    'acme: error: 429 :: POST :: https://ca.test/new-order :: urn:ietf:params:acme:error:rateLimited :: too many',
  )
  assert.deepEqual([message, reason], ['too many', 'limit'])
})

test('an authority that lego cannot reach is not blamed on the provider', () => {
  assert.equal(refusalAfter("get directory at 'https://ca.test/dir': connection refused").reason, 'unreachable')
})
