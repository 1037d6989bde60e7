import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { HttpCertificate } from '../../../api/generated/objects.ts'
import { acmeSettings, type AcmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { acmeCertificateFault, certificateToJson, type RouteFault } from './route-faults.ts'

const NOW_MS = Date.parse('2030-01-01T00:00:00Z')
const HOUR_MS = 3_600_000
const FAILED = { host: 'a.example.test', failures: 1, error: 'no', nextTryMs: NOW_MS + HOUR_MS }
const ACME = { ...acmeSettings(undefined), directory: 'https://ca.test' }

function faultOf(host: string, ...statuses: readonly Draft<HttpCertificate>[]): RouteFault | undefined {
  const certificates = new Map(statuses.map(status => [status.host ?? '', make('HttpCertificate', status)]))
  return acmeCertificateFault(host, { acme: ACME, own: new Map(), nowMs: NOW_MS, certificates })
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

function secretText(cause: string, settings: Partial<AcmeSettings>, secrets: readonly string[] = []): string {
  const certificates = new Map([[FAILED.host, make('HttpCertificate', { ...FAILED, cause })]])
  const own = new Map(secrets.map(name => [name, undefined]))
  const fault = acmeCertificateFault(FAILED.host, { acme: { ...ACME, ...settings }, own, nowMs: NOW_MS, certificates })
  return `${fault?.message}; ${fault?.remedy}`
}

test('a remedy fits the settings, and suggests none that is set', () => {
  assert.match(
    secretText('', { challenge: 'tls-alpn-01' }),
    /point a.example.test at the ingress nodes, and open port 443/,
  )
  assert.match(secretText('directory', {}), /^the order .* failed.*--acme-directory URL/)
  assert.match(
    secretText('binding', { eabSecret: 'eab' }),
    /secret eab of --acme-eab-secret does not exist.*secret create eab/,
  )
  assert.doesNotMatch(secretText('binding', { eabSecret: 'eab' }, ['eab']), /does not exist|swarm update/)
  assert.match(secretText('propagation', {}), /--acme-dns-resolvers/)
  assert.doesNotMatch(secretText('propagation', { dnsResolvers: ['192.0.2.53'] }), /--acme-dns-resolvers/)
})

test('once the next try has passed, an order is under way', () => {
  const due = { ...FAILED, nextTryMs: NOW_MS - 1 }
  const fault = faultOf(FAILED.host, due)
  assert.equal(fault?.state, 'ordering')
  assert.match(fault.message, /is under way/)
  assert.equal(faultOf(FAILED.host, { ...due, notAfterMs: NOW_MS + HOUR_MS })?.isHint, true)
  assert.equal(certificateToJson(make('HttpCertificate', due), NOW_MS).NextTry, undefined)
})
