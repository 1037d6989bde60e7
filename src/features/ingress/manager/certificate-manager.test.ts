import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ObjectStore } from '../../../../manager/store/object-store.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { Secret, StoreObject } from '../../../api/generated/objects.ts'
import { ACME_CHALLENGE, ACME_DIRECTORY, HTTP_INGRESS } from '../../../api/swarm/http/ingress-settings.ts'
import type {
  AcmeAccount,
  CertificateAuthority,
  CertificateOrder,
  IssuedCertificate,
} from '../../../base/certificate-authority.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { CertificateManager } from './certificate-manager.ts'

const LIFETIME_MS = 60_000
const LABELS = { [HTTP_INGRESS]: 'true', [ACME_DIRECTORY]: 'https://ca.example.test/dir' }

/** Takes a second for each order. */
class FakeAuthority implements CertificateAuthority {
  readonly orders: string[] = []
  readonly refused = new Set<string>()
  /** Hosts whose orders never end. */
  readonly hanging = new Set<string>()
  keys = 0
  underWay = 0
  most = 0
  readonly #clock: FakeClock
  constructor(clock: FakeClock) {
    this.#clock = clock
  }
  async createKey(): Promise<{ readonly keyPem: string; readonly thumbprint: string }> {
    return { keyPem: `key ${++this.keys}`, thumbprint: `thumbprint ${this.keys}` }
  }
  async order(_account: AcmeAccount, { host, presentTlsAlpn }: CertificateOrder): Promise<IssuedCertificate> {
    this.orders.push(host)
    if (this.hanging.has(host)) await new Promise(() => {})
    await presentTlsAlpn?.(`challenge ${this.orders.length}`)
    this.most = Math.max(this.most, ++this.underWay)
    await this.#clock.sleep(1_000)
    this.underWay--
    if (this.refused.has(host)) throw new Error('no address')
    const nowMs = this.#clock.nowMs()
    return { pem: `PEM ${this.orders.length}`, notBeforeMs: nowMs, notAfterMs: nowMs + LIFETIME_MS }
  }
}

interface World {
  readonly clock: FakeClock
  readonly authority: FakeAuthority
  readonly store: ObjectStore
  readonly lead: () => CertificateManager
}

async function worldOf(hosts: readonly string[], ...others: readonly Draft<StoreObject>[]): Promise<World> {
  const clock = new FakeClock()
  const { store } = await createTestStore({
    nowMs: () => clock.nowMs(),
    objects: [
      { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: LABELS } } } },
      ...hosts.map((host, at) => {
        const annotations = { name: `s${at}`, labels: { 'shoal.http': host, 'shoal.http.port': '80' } }
        return { service: { id: `s${at}`, spec: { annotations } } }
      }),
      ...others,
    ],
  })
  const authority = new FakeAuthority(clock)
  let ids = 0
  const lead = (): CertificateManager => {
    const createId = (): string => `new${++ids}`
    const certificateManager = new CertificateManager({ store, clock, logger: new MemoryLogger(), createId, authority })
    certificateManager.start()
    return certificateManager
  }
  return { clock, authority, store, lead }
}

function certificateOf({ store }: World, host: string): Secret | undefined {
  return store
    .view()
    .list('secret')
    .find(({ certificate }) => certificate?.host === host)
}

function dataOf(world: World, host: string): string {
  return Buffer.from(certificateOf(world, host)?.spec?.data ?? []).toString()
}

test('a new leader uses the account and the certificates of the last one', async () => {
  const world = await worldOf(['a.example.test'])
  {
    await using _first = world.lead()
    await world.clock.advance(10_000)
  }
  assert.equal(dataOf(world, 'a.example.test'), 'PEM 1')
  assert.equal(world.store.view().cluster()?.acmeThumbprint, 'thumbprint 1')
  await using _next = world.lead()
  await world.clock.advance(20_000)
  assert.deepEqual([world.authority.orders.length, world.authority.keys], [1, 1])
  await world.clock.advance(20_000)
  assert.equal(dataOf(world, 'a.example.test'), 'PEM 2', 'renewed after half a minute')
})

test('at most four orders are under way, and each host gets its own', async () => {
  const hosts = Array.from({ length: 10 }, (_, at) => `h${at}.example.test`)
  const world = await worldOf(hosts)
  await using _leader = world.lead()
  await world.clock.advance(20_000)
  assert.equal(world.authority.most, 4)
  assert.deepEqual([...world.authority.orders].sort(), hosts)
})

test('a refusal keeps the certificate and its reason, and the next success clears it', async () => {
  const world = await worldOf(['a.example.test'])
  await using _leader = world.lead()
  await world.clock.advance(10_000)
  world.authority.refused.add('a.example.test')
  await world.clock.advance(30_000)
  const refused = certificateOf(world, 'a.example.test')
  assert.deepEqual([refused?.certificate?.failures, refused?.certificate?.error], [1, 'no address'])
  assert.equal(dataOf(world, 'a.example.test'), 'PEM 1')
  world.authority.refused.clear()
  await world.clock.advance(15_000)
  assert.deepEqual(
    [certificateOf(world, 'a.example.test')?.certificate?.failures, world.authority.orders.length],
    [0, 3],
  )
})

test("a user's secret with the name of a certificate stays, and costs no further order", async () => {
  const own = { id: 'own', spec: { annotations: { name: 'certificate.a.example.test' }, data: Buffer.from('own') } }
  const world = await worldOf(['a.example.test'], { secret: own })
  await using _leader = world.lead()
  await world.clock.advance(30_000)
  assert.equal(world.authority.orders.length, 1)
  assert.equal(dataOf(world, 'a.example.test'), 'PEM 1')
  assert.equal(Buffer.from(world.store.view().get('secret', 'own')?.spec?.data ?? []).toString(), 'own')
})

test('a leader that steps down does not wait for an order', async () => {
  const world = await worldOf(['a.example.test'])
  const certificateManager = world.lead()
  while (world.authority.underWay === 0) await world.clock.advance(100)
  await certificateManager[Symbol.asyncDispose]()
  assert.equal(world.authority.underWay, 1)
})

test('certificates without a route are removed when they end', async () => {
  const world = await worldOf(['a.example.test'])
  await using _leader = world.lead()
  await world.clock.advance(10_000)
  await world.store.update(tx => tx.remove('service', 's0'))
  await world.clock.advance(40_000)
  assert.notEqual(certificateOf(world, 'a.example.test'), undefined)
  await world.clock.advance(20_000)
  assert.equal(certificateOf(world, 'a.example.test'), undefined)
})

test('a new leader finishes an order by TLS-ALPN-01 that the last one began, and removes the challenge', async () => {
  const world = await worldOf(['a.example.test'])
  await world.store.update(tx => {
    const annotations = { name: 'default', labels: { ...LABELS, [ACME_CHALLENGE]: 'tls-alpn-01' } }
    tx.update('cluster', make('Cluster', { ...tx.cluster(), spec: { annotations } }))
  })
  const challenge = (): string | undefined => certificateOf(world, 'a.example.test')?.certificate?.challenge
  {
    await using _first = world.lead()
    await world.clock.advance(4_000)
    assert.equal(challenge(), 'challenge 1')
  }
  await using _next = world.lead()
  await world.clock.advance(10_000)
  assert.deepEqual([dataOf(world, 'a.example.test'), challenge()], ['PEM 2', undefined])
})

test('orders that hang hold up no renewal, and end after five minutes', async () => {
  const world = await worldOf(['old.example.test'])
  await using _leader = world.lead()
  await world.clock.advance(10_000)
  await world.store.update(tx => {
    const hosts = ['a', 'b', 'c', 'd', 'e'].map(name => `${name}.example.test`)
    for (const host of hosts.slice(0, 4)) world.authority.hanging.add(host)
    const labels = { 'shoal.http': hosts.join(','), 'shoal.http.port': '80' }
    tx.create('service', make('Service', { id: 'new', spec: { annotations: { name: 'new', labels } } }))
  })
  await world.clock.advance(40_000)
  assert.equal(world.authority.orders.filter(host => host === 'old.example.test').length, 2)
  await world.clock.advance(266_000)
  assert.match(certificateOf(world, 'a.example.test')?.certificate?.error ?? '', /did not finish within 5 minutes/)
  assert.match(dataOf(world, 'e.example.test'), /^PEM/)
})

test('a wildcard is not ordered while the routing mesh has port 53, and at once afterwards', async () => {
  const ports = [{ protocol: 'udp', publishedPort: 53, targetPort: 53, publishMode: 'ingress' } as const]
  const world = await worldOf(['*.example.test'], {
    service: { id: 'dns', spec: { annotations: { name: 'dns' }, endpoint: { ports } } },
  })
  await using _leader = world.lead()
  await world.clock.advance(60_000)
  assert.match(certificateOf(world, '*.example.test')?.certificate?.error ?? '', /service dns publishes port 53/)
  assert.deepEqual(world.authority.orders, [])
  await world.store.update(tx => tx.remove('service', 'dns'))
  await world.clock.advance(3_000)
  assert.equal(dataOf(world, '*.example.test'), 'PEM 1')
})
