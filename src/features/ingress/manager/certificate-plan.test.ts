import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { HttpCertificate, StoreObject } from '../../../api/generated/objects.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { dueOrders, obsoleteCertificates, statusAfterFailure, statusAfterRenewalInfo } from './certificate-plan.ts'

const NOW_MS = 1_700_000_000_000
const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const DIRECTORY = 'https://ca.example.test/dir'

function service(name: string, host: string): Draft<StoreObject> {
  const labels = { 'shoal.http': host, 'shoal.http.port': '80', 'shoal.http.path': `/${name}` }
  return { service: { id: name, spec: { annotations: { name, labels } } } }
}

function certificate(host: string, status: Draft<HttpCertificate>): Draft<StoreObject> {
  const spec = { annotations: { name: `certificate.${host}` }, data: Buffer.from('PEM') }
  return { secret: { id: host, spec, certificate: { host, directory: DIRECTORY, ...status } } }
}

async function viewOf(...objects: readonly Draft<StoreObject>[]): Promise<StoreView> {
  return (await createTestStore({ objects })).store.view()
}

function hostsDue(view: StoreView, nowMs = NOW_MS, directory = DIRECTORY): readonly string[] {
  return dueOrders(view, new ServiceRoutes(), directory, nowMs).map(({ host }) => host)
}

test('a host is ordered once for all services that have it, and not while its certificate is valid', async () => {
  const services = [service('one', 'a.example.test'), service('two', 'a.example.test')]
  assert.deepEqual(hostsDue(await viewOf(...services)), ['a.example.test'])
  const valid = certificate('a.example.test', { notBeforeMs: NOW_MS, notAfterMs: NOW_MS + 90 * DAY_MS })
  assert.deepEqual(hostsDue(await viewOf(...services, valid)), [])
})

test('certificates are renewed after two thirds of their lifetime, short ones at half, not all at once', async () => {
  const hosts = ['a', 'b', 'c', 'd'].map(name => `${name}${name}${name}.example.test`)
  for (const [lifetimeMs, from] of [
    [90 * DAY_MS, 0.66],
    [10 * DAY_MS, 0.66],
    [6 * DAY_MS, 0.495],
  ] as const) {
    const view = await viewOf(
      ...hosts.map((host, at) => service(`s${at}`, host)),
      ...hosts.map(host => certificate(host, { notBeforeMs: NOW_MS, notAfterMs: NOW_MS + lifetimeMs })),
    )
    const dueAt = (part: number): number => hostsDue(view, NOW_MS + lifetimeMs * part).length
    assert.deepEqual([dueAt(from), dueAt(from + 0.06)], [0, hosts.length])
    const counts = new Set([0.01, 0.02, 0.03, 0.04, 0.05].map(later => dueAt(from + later)))
    assert.ok(counts.size > 1, `all ${hosts.length} become due at the same time`)
  }
})

test('hosts without a certificate come first, then those whose certificate ends first', async () => {
  const ends = (days: number): Draft<HttpCertificate> => ({
    notBeforeMs: NOW_MS - 80 * DAY_MS,
    notAfterMs: NOW_MS + days * DAY_MS,
  })
  const view = await viewOf(
    service('a', 'a.example.test'),
    service('b', 'b.example.test'),
    service('c', 'c.example.test'),
    certificate('a.example.test', ends(9)),
    certificate('b.example.test', ends(2)),
  )
  assert.deepEqual(hostsDue(view), ['c.example.test', 'b.example.test', 'a.example.test'])
})

test("failures stay below the limits of Let's Encrypt, and come once a day after a week", () => {
  // Its documentation: 5 failed validations an hour for a name, one more each 12 minutes.
  let [nowMs, allowed, status] = [NOW_MS, 5, undefined as HttpCertificate | undefined]
  const triesMs: number[] = []
  while (nowMs < NOW_MS + 14 * DAY_MS) {
    triesMs.push(nowMs)
    assert.ok(allowed >= 1, `try ${triesMs.length} is one too many`)
    status = statusAfterFailure('a.example.test', status, { directory: DIRECTORY, error: 'no', nowMs })
    allowed = Math.min(5, allowed - 1 + (status.nextTryMs - nowMs) / (12 * MINUTE_MS))
    nowMs = status.nextTryMs
  }
  assert.ok((triesMs[3] ?? 0) - NOW_MS <= 2 * MINUTE_MS, 'first failures are repeated soon')
  const late = triesMs.filter(atMs => atMs >= NOW_MS + 8 * DAY_MS)
  assert.ok(late.length > 3 && late.length <= 6, `${late.length} tries in the last 6 days`)
})

test('a retry time in the message is kept, for all hosts when it is about the account', async () => {
  const failed = (error: string): HttpCertificate =>
    statusAfterFailure('a.example.test', undefined, { directory: DIRECTORY, error, nowMs: NOW_MS })
  const until = 'retry after 2023-11-15 12:00:00 UTC: see https://letsencrypt.org/docs/rate-limits/'
  const ofHost = failed(`too many certificates (5) already issued for this exact set of identifiers, ${until}`)
  assert.equal(new Date(ofHost.nextTryMs).toISOString(), '2023-11-15T12:00:00.000Z')
  const services = [service('a', 'a.example.test'), service('b', 'b.example.test')]
  assert.deepEqual(hostsDue(await viewOf(...services, certificate('a.example.test', ofHost))), ['b.example.test'])
  const ofAccount = failed(`too many new orders (300) from this account in the last 3h0m0s, ${until}`)
  const paused = await viewOf(...services, certificate('a.example.test', ofAccount))
  assert.deepEqual(hostsDue(paused), [])
  assert.equal(hostsDue(paused, ofAccount.nextTryMs).length, 2)
})

test('another authority is asked at once, and its failures count from the start', async () => {
  const [host, other] = ['a.example.test', 'https://other.example.test/dir']
  const valid = { notBeforeMs: NOW_MS, notAfterMs: NOW_MS + 90 * DAY_MS }
  assert.deepEqual(hostsDue(await viewOf(service('a', host), certificate(host, valid)), NOW_MS, other), [host])
  const before = make('HttpCertificate', { host, directory: DIRECTORY, failures: 20, ...valid })
  const failed = statusAfterFailure(host, before, { directory: other, error: 'no', nowMs: NOW_MS })
  assert.deepEqual([failed.failures, failed.notAfterMs], [1, valid.notAfterMs])
  const view = await viewOf(service('a', host), certificate(host, failed))
  assert.deepEqual(hostsDue(view, NOW_MS, other), [])
  assert.deepEqual(hostsDue(view, failed.nextTryMs, other), [host], 'though the old certificate is still valid')
})

test('a certificate without a route is kept until it ends', async () => {
  const ends = { notBeforeMs: NOW_MS - DAY_MS, notAfterMs: NOW_MS + DAY_MS }
  const view = await viewOf(
    service('a', 'a.example.test'),
    certificate('a.example.test', ends),
    certificate('gone.example.test', ends),
    certificate('refused.example.test', { failures: 3, nextTryMs: NOW_MS + 2 * DAY_MS }),
    { secret: { id: 'own', spec: { annotations: { name: 'own' } } } },
  )
  const endedAfter = (days: number): readonly string[] =>
    obsoleteCertificates(view, new ServiceRoutes(), NOW_MS + days * DAY_MS).map(({ id }) => id)
  assert.deepEqual(endedAfter(0), [])
  assert.deepEqual(endedAfter(1), ['gone.example.test'])
  assert.deepEqual(endedAfter(2), ['gone.example.test', 'refused.example.test'])
})

test('the limit of new orders stops no renewal', async () => {
  const failure = { directory: DIRECTORY, error: 'too many new orders (300)', nowMs: NOW_MS, retryAfterMs: DAY_MS }
  const view = await viewOf(
    ...['a', 'b', 'old'].map(name => service(name, `${name}.example.test`)),
    certificate('a.example.test', statusAfterFailure('a.example.test', undefined, failure)),
    certificate('old.example.test', { notBeforeMs: NOW_MS - 80 * DAY_MS, notAfterMs: NOW_MS + 10 * DAY_MS }),
  )
  assert.deepEqual(hostsDue(view), ['old.example.test'])
  assert.equal(hostsDue(view, NOW_MS + DAY_MS).length, 3)
})

test('new settings end the pause after a failure, but not a rate limit', async () => {
  const failure = { directory: DIRECTORY, error: 'no', nowMs: NOW_MS, settings: 'old' }
  const view = await viewOf(
    ...['a', 'b'].map(name => service(name, `${name}.example.test`)),
    certificate('a.example.test', statusAfterFailure('a.example.test', undefined, { ...failure, cause: 'email' })),
    certificate(
      'b.example.test',
      statusAfterFailure('b.example.test', undefined, { ...failure, retryAfterMs: DAY_MS }),
    ),
  )
  const dueWith = (settings: string): readonly string[] =>
    dueOrders(view, new ServiceRoutes(), DIRECTORY, NOW_MS, settings).map(({ host }) => host)
  assert.deepEqual([dueWith('old'), dueWith('new')], [[], ['a.example.test']])
})

test("the authority's window decides, unless it would cause a loop or an expiry", async () => {
  const host = 'a.example.test'
  const issued = make('HttpCertificate', { host, notBeforeMs: NOW_MS, notAfterMs: NOW_MS + 90 * DAY_MS })
  const firstDueDay = async (startDay: number, endDay: number): Promise<number> => {
    const window = { startMs: NOW_MS + startDay * DAY_MS, endMs: NOW_MS + endDay * DAY_MS }
    const view = await viewOf(service('a', host), certificate(host, statusAfterRenewalInfo(issued, window, NOW_MS)))
    return [...Array(100).keys()].findIndex(day => hostsDue(view, NOW_MS + day * DAY_MS).length > 0)
  }
  assert.deepEqual([await firstDueDay(20, 21), await firstDueDay(75, 76)], [21, 76])
  assert.deepEqual([await firstDueDay(-2, -1), await firstDueDay(200, 201)], [1, 81])
  const pauseOf = (retryAfterMs: number): number =>
    (statusAfterRenewalInfo(issued, { retryAfterMs }, NOW_MS).nextInfoMs ?? 0) - NOW_MS
  assert.deepEqual([0, 90 * MINUTE_MS, 9 * DAY_MS].map(pauseOf), [MINUTE_MS, 90 * MINUTE_MS, DAY_MS])
})

test('names one level under a wildcard wait for it and use it, and order their own when it fails', async () => {
  const [wildcard, under, deeper] = ['*.example.test', 'a.example.test', 'b.c.example.test']
  const services = [service('a', under), service('b', deeper), service('w', wildcard)]
  assert.deepEqual(hostsDue(await viewOf(...services)), [deeper, wildcard])
  const failed = { failures: 1, nextTryMs: NOW_MS + 100 * DAY_MS }
  assert.deepEqual(hostsDue(await viewOf(...services, certificate(wildcard, failed))), [under, deeper])
  const valid = { notBeforeMs: NOW_MS, notAfterMs: NOW_MS + 90 * DAY_MS }
  const unrenewed = await viewOf(...services, certificate(wildcard, { ...valid, ...failed }))
  assert.deepEqual(hostsDue(unrenewed, NOW_MS + 70 * DAY_MS), [deeper])
  assert.deepEqual(hostsDue(unrenewed, NOW_MS + 80 * DAY_MS), [under, deeper])
})

test("a name's own certificate gives way to the wildcard before it ends", async () => {
  const view = await viewOf(
    service('w', '*.example.test'),
    service('a', 'a.example.test'),
    certificate('*.example.test', { notBeforeMs: NOW_MS, notAfterMs: NOW_MS + 90 * DAY_MS }),
    certificate('a.example.test', { notBeforeMs: NOW_MS - 50 * DAY_MS, notAfterMs: NOW_MS + 40 * DAY_MS }),
  )
  const endedAfter = (days: number): readonly string[] =>
    obsoleteCertificates(view, new ServiceRoutes(), NOW_MS + days * DAY_MS).map(({ id }) => id)
  assert.deepEqual([endedAfter(0), endedAfter(20), hostsDue(view, NOW_MS + 20 * DAY_MS)], [[], ['a.example.test'], []])
})
