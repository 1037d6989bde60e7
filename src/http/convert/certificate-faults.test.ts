import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../api/codec/codec.ts'
import type { HttpCertificate } from '../../api/swarm/objects.ts'
import { certificateFault } from './certificate-faults.ts'
import type { RouteFault } from './ingress-faults.ts'

const NOW_MS = Date.parse('2030-01-01T00:00:00Z')
const HOUR_MS = 3_600_000
const FAILED = { host: 'a.example.test', failures: 1, error: 'no', nextTryMs: NOW_MS + HOUR_MS }

function faultOf(host: string, ...statuses: readonly Draft<HttpCertificate>[]): RouteFault | undefined {
  const certificates = new Map(statuses.map(status => [status.host ?? '', make('HttpCertificate', status)]))
  return certificateFault(host, { authority: 'https://ca.test', challengePort: 80, nowMs: NOW_MS, certificates })
}

test('a rate limit is shown with its end, also for new names that wait behind it', () => {
  const limited = { ...FAILED, cause: 'limit', error: 'too many new orders', limitedUntilMs: FAILED.nextTryMs }
  for (const host of ['a.example.test', 'b.example.test']) {
    const fault = faultOf(host, limited)
    assert.equal(fault?.state, 'limited')
    assert.match(fault.message, /rate limit of the authority: too many new orders; next try at 2030-01-01T01:00/)
    assert.doesNotMatch(fault.remedy, /secret rm|port 80/)
  }
})

test('a refused e-mail address is not blamed on DNS or port 80', () => {
  const remedy = faultOf(FAILED.host, { ...FAILED, cause: 'email' })?.remedy ?? ''
  assert.match(remedy, /refuses the e-mail address.*--acme-email ""/)
  assert.doesNotMatch(remedy, /port 80/)
})

test('a name under an issued wildcard lacks nothing', () => {
  const wildcard = { host: '*.example.test', notBeforeMs: NOW_MS, notAfterMs: NOW_MS + HOUR_MS }
  assert.equal(faultOf('a.example.test', wildcard, FAILED), undefined)
  assert.equal(faultOf('a.b.example.test', wildcard)?.state, 'ordering')
})
