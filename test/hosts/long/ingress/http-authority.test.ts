/** The leader's certificate keeper with its real ACME client and a current pebble. Only its time is sped up. */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { CertificateManager, makeSecret } from '../../../../src/features/ingress/manager/certificate-manager.ts'
import { secretText } from '../../../../src/features/ingress/manager/order-certificate.ts'
import type { ObjectStore } from '../../../../manager/store/object-store.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { HttpCertificate, Secret } from '../../../../src/api/generated/objects.ts'
import { AcmeAuthority } from '../../../../src/platform/acme/acme-authority.ts'
import { SystemClock } from '../../../../src/platform/clock/system-clock.ts'
import { MemoryLogger } from '../../../../src/platform/log/memory-logger.ts'
import { LoopbackAuthority, type AcmePayload } from '../../../support/loopback-authority.ts'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { eventually } from '../../../support/until.ts'

const LIMIT_MS = 60_000
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const HMAC_KEY = Buffer.from('a key of the authority, >>>???>>>???').toString('base64url')

/** Its sleeps are short, and its date moves only when the test moves it. */
class TestClock extends SystemClock {
  dateMs = Date.now()
  override nowMs(): number {
    return this.dateMs
  }
  override sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return super.sleep(delayMs / 20, signal)
  }
}

class Cluster {
  readonly clock = new TestClock()
  readonly logger = new MemoryLogger()
  readonly #store: ObjectStore
  readonly #pebble: LoopbackAuthority

  private constructor(store: ObjectStore, pebble: LoopbackAuthority) {
    this.#store = store
    this.#pebble = pebble
  }

  static async of(pebble: LoopbackAuthority, settings: Readonly<Record<string, string>>): Promise<Cluster> {
    const annotations = { name: 'default', labels: { 'shoal.http.ingress': 'true' } }
    const { store } = await createTestStore({ objects: [{ cluster: { id: 'c', spec: { annotations } } }] })
    const cluster = new Cluster(store, pebble)
    await cluster.set({ directory: pebble.directory, ...settings })
    return cluster
  }

  lead(): CertificateManager {
    const { clock, logger } = this
    const authority = new AcmeAuthority(async () => this.#pebble.root, clock)
    const keeper = new CertificateManager({ store: this.#store, clock, logger, authority, createId: randomUUID })
    keeper.start()
    return keeper
  }

  async set(settings: Readonly<Record<string, string>>): Promise<void> {
    await this.#store.update(tx => {
      const labels = { ...tx.cluster()?.spec?.annotations?.labels }
      for (const [name, value] of Object.entries(settings)) labels[`shoal.http.acme-${name}`] = value
      tx.update('cluster', make('Cluster', { ...tx.cluster(), spec: { annotations: { name: 'default', labels } } }))
    })
  }

  async addSecret(name: string, text: string): Promise<void> {
    await this.#store.update(tx => tx.create('secret', makeSecret(name, name, Buffer.from(text))))
  }

  async serve(...hosts: readonly string[]): Promise<void> {
    const [id, labels] = [randomUUID(), { 'shoal.http': hosts.join(','), 'shoal.http.port': '80' }]
    await this.#store.update(tx =>
      tx.create('service', make('Service', { id, spec: { annotations: { name: id, labels } } })),
    )
  }

  secretOf(host: string): Secret | undefined {
    return this.#store
      .view()
      .list('secret')
      .find(({ certificate }) => certificate?.host === host)
  }

  /** Waits for a status that passes the check. */
  async status(host: string, check: (status: HttpCertificate) => boolean): Promise<HttpCertificate> {
    const passing = async (): Promise<HttpCertificate> => {
      const status = this.secretOf(host)?.certificate
      assert.ok(status !== undefined && check(status), JSON.stringify(status))
      return status
    }
    return eventually(`the status of ${host}`, LIMIT_MS, passing, 20)
  }

  /** Waits for a certificate other than this one. */
  async issued(host: string, before = ''): Promise<string> {
    await this.status(host, () => secretText(this.secretOf(host)) !== before)
    return secretText(this.secretOf(host))
  }
}

function ordersOf({ requests }: LoopbackAuthority, host: string): readonly AcmePayload[] {
  return requests.map(({ payload }) => payload).filter(({ identifiers }) => identifiers?.[0]?.value === host)
}

test('rate limits are stored and waited out, also by a new leader, and hold up no other name', async () => {
  await using pebble = await LoopbackAuthority.start()
  const cluster = await Cluster.of(pebble, { profile: 'classic' })
  const untilMs = cluster.clock.dateMs + 12_120_000
  const limited = ['a', 'b', 'c', 'd'].map(name => `${name}.limited.test`)
  pebble.refuse = (_path, { identifiers }) => {
    const host = identifiers?.[0]?.value ?? ''
    if (host === 'busy.test')
      return {
        status: 503,
        type: 'serverInternal',
        detail: 'busy',
        retryAfter: new Date(untilMs + 1_000).toUTCString(),
      }
    const detail = 'too many certificates (50) already issued for "limited.test" in the last 168h0m0s'
    return limited.includes(host) ? { status: 429, type: 'rateLimited', detail, retryAfter: '12120' } : undefined
  }
  await cluster.serve(...limited, 'busy.test', 'other.test')
  {
    await using _first = cluster.lead()
    await cluster.issued('other.test')
    for (const host of [...limited, 'busy.test']) {
      const { cause, nextTryMs } = await cluster.status(host, ({ failures }) => failures === 1)
      assert.equal(cause, 'limit')
      assert.ok(nextTryMs >= untilMs && nextTryMs <= untilMs + 1_000, host)
    }
  }
  pebble.refuse = () => undefined
  cluster.clock.dateMs = untilMs - 1
  await using _next = cluster.lead()
  await cluster.serve('later.test')
  await cluster.issued('later.test')
  assert.deepEqual(
    limited.map(host => ordersOf(pebble, host).length),
    [1, 1, 1, 1],
  )
  cluster.clock.dateMs = untilMs + 1_000
  for (const host of [...limited, 'busy.test']) await cluster.issued(host)
})

test('a new leader renews in the window that the authority has moved, and names the old certificate', async () => {
  await using pebble = await LoopbackAuthority.start()
  const cluster = await Cluster.of(pebble, { profile: 'classic' })
  const { clock } = cluster
  await cluster.serve('a.test')
  let first: string
  {
    await using _first = cluster.lead()
    first = await cluster.issued('a.test')
    const {
      notBeforeMs,
      renewAtMs = 0,
      nextInfoMs,
    } = await cluster.status('a.test', each => each.renewAtMs !== undefined)
    assert.ok(Math.abs(renewAtMs - notBeforeMs - 60 * DAY_MS) <= DAY_MS, "within pebble's window")
    assert.equal(nextInfoMs, clock.dateMs + 6 * HOUR_MS)
  }
  const startMs = clock.dateMs + DAY_MS
  await pebble.suggest(first, startMs, startMs + HOUR_MS)
  await using _next = cluster.lead()
  clock.dateMs += 6 * HOUR_MS
  await cluster.status('a.test', ({ renewAtMs = 0 }) => renewAtMs >= startMs && renewAtMs <= startMs + HOUR_MS)
  assert.equal(secretText(cluster.secretOf('a.test')), first)
  clock.dateMs = startMs + HOUR_MS
  await cluster.issued('a.test', first)
  // pebble refuses an id that is not of a certificate of this account.
  assert.ok(pebble.requests.some(({ path }) => path.endsWith(`/${ordersOf(pebble, 'a.test').at(-1)?.replaces}`)))
})

test('a short-lived certificate without a window is renewed at half, though it counts as replaced', async () => {
  await using pebble = await LoopbackAuthority.start()
  pebble.refuse = (path, { replaces }) => {
    if (replaces !== undefined) return { status: 409, type: 'alreadyReplaced', detail: 'it has a replacement order' }
    return path.includes('renewalInfo') ? { status: 500, type: 'serverInternal', detail: 'down' } : undefined
  }
  const cluster = await Cluster.of(pebble, { profile: 'brief' })
  const host = `${'long-'.repeat(11)}name.example.test`
  await cluster.serve(host)
  await using _keeper = cluster.lead()
  const { error } = await cluster.status(host, ({ cause }) => cause === 'profile')
  assert.equal(error, 'it has no profile brief; it has classic, shortlived')
  await cluster.set({ profile: 'shortlived' })
  const first = await cluster.issued(host)
  const { notBeforeMs, notAfterMs, renewAtMs } = await cluster.status(host, each => each.nextInfoMs !== undefined)
  assert.deepEqual([Math.round((notAfterMs - notBeforeMs) / HOUR_MS), renewAtMs], [160, undefined])
  cluster.clock.dateMs = notBeforeMs + 89 * HOUR_MS
  await cluster.issued(host, first)
})

test('a missing or wrong binding and a refused address are named, and each correction is tried at once', async () => {
  await using pebble = await LoopbackAuthority.start({ 'kid-1': HMAC_KEY })
  const cluster = await Cluster.of(pebble, { profile: 'classic' })
  await cluster.serve('a.test')
  await using _keeper = cluster.lead()
  const missing = await cluster.status('a.test', ({ cause }) => cause === 'binding')
  await cluster.addSecret('wrong', Buffer.alloc(32, 1).toString('base64url'))
  await cluster.set({ 'eab-kid': 'kid-1', 'eab-secret': 'wrong' })
  await cluster.status('a.test', ({ cause, error }) => cause === 'binding' && error !== missing.error)
  await cluster.addSecret('eab', `${HMAC_KEY}\n`)
  await cluster.set({ 'eab-secret': 'eab', email: 'no address' })
  const refused = await cluster.status('a.test', ({ cause }) => cause === 'email')
  await cluster.set({ email: '' })
  await cluster.issued('a.test')
  assert.ok(!JSON.stringify([refused, cluster.logger.lines]).includes(HMAC_KEY))
})

test('an authority that cannot be reached, and a URL that is no directory, are named with the cause', async () => {
  await using pebble = await LoopbackAuthority.start()
  const refused = async (directory: string, roots: string, reason: string, text: string): Promise<void> => {
    const authority = new AcmeAuthority(async () => roots)
    const account = { directory, email: '', keyPem: (await authority.createKey()).keyPem }
    for (const dnsProvider of [undefined, { name: 'desec', variables: {}, resolvers: [] }])
      await assert.rejects(authority.order(account, { host: 'a.test', dnsProvider }, AbortSignal.timeout(LIMIT_MS)), {
        reason,
        message: new RegExp(text.replace('URL', directory)),
      })
  }
  await refused(pebble.directory, certificatePair('other.test'), 'unreachable', 'URL: certificate not trusted')
  await refused(`${pebble.directory}x`, pebble.root, 'directory', '^URL is not an ACME directory: .* status 404')
  const site = createServer((_request, response) => response.end('<html>')).listen(0, '127.0.0.1')
  await once(site, 'listening')
  const address = `127.0.0.1:${(site.address() as AddressInfo).port}`
  try {
    await refused(`http://${address}/`, pebble.root, 'directory', '^URL is not an ACME directory$')
    await refused(`https://${address}/`, pebble.root, 'unreachable', 'URL: TLS handshake failed')
  } finally {
    await site[Symbol.asyncDispose]()
  }
  await refused(`https://${address}/`, pebble.root, 'unreachable', '^cannot reach URL: connection refused$')
})
