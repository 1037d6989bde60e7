import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../src/api/codec/codec.ts'
import { CAPABILITY } from '../src/api/swarm/capability.ts'
import { defaultClusterSpec } from '../src/api/swarm/default-cluster-spec.ts'
import type { Cluster, RootCa } from '../src/api/generated/objects.ts'
import { hasCode } from '../src/base/errors.ts'
import { randomInt } from '../src/base/random.ts'
import { unreachablePost } from '../src/base/secure-post.ts'
import { authorityOf, keyDigest } from '../src/ca/authority.ts'
import { createCertificateRequest } from '../src/ca/certificate-request.ts'
import { proveKeyPossession } from '../src/ca/key-possession.ts'
import { createJoinToken, parseJoinToken, verifyRootDigest } from '../src/ca/join-token.ts'
import { isIssuedBy } from '../src/ca/node-certificate.ts'
import { createRootCa } from '../src/ca/root-ca.ts'
import { nodeTlsInfo } from '../src/ca/tls-info.ts'
import { FakeClock } from '../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../src/platform/log/memory-logger.ts'
import { rounds } from '../test/support/rounds.ts'
import { CertificateService } from './certificate-service.ts'
import { ControlService } from './control/control-service.ts'
import { RootRotation } from './root-rotation.ts'
import type { ReplicatedStore } from './store/replicated-store.ts'
import { createTestStore } from './store/test-store.ts'

const SEEDS = rounds(3)
const STEPS = 40
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value)

/** The files of a host. */
interface Host {
  readonly id: string
  certPem: string
  keyPem: string
  trustedPem: string
}

/** A leader's certificate authority, with nodes that get its messages, answer and fail in any order. */
class World implements AsyncDisposable {
  readonly clock = new FakeClock()
  readonly hosts: Host[] = []
  /** Cached results: whether a certificate is accepted with these trusted roots. */
  readonly #accepted = new Map<string, boolean>()
  readonly #random: SeededRandom
  readonly #store: ReplicatedStore
  readonly #certificates: CertificateService
  readonly #control: ControlService
  #rotation: RootRotation

  private constructor(random: SeededRandom, store: ReplicatedStore) {
    this.#random = random
    this.#store = store
    const parts = { store, clock: this.clock, random, post: unreachablePost }
    this.#certificates = new CertificateService(parts)
    this.#control = new ControlService({
      ...parts,
      confirmRead: async () => {},
      secrets: { joinToken: root => createJoinToken(root, random), unlockKey: () => '' },
      membership: { isMember: () => false, canRemove: () => true, managerStatus: () => undefined },
    })
    this.#rotation = this.#lead()
  }

  static async create(seed: number): Promise<World> {
    const random = new SeededRandom(seed)
    const root = createRootCa({ nowMs: new FakeClock().nowMs(), random })
    const token = (): string => createJoinToken(root.certPem, random)
    const rootCa = {
      certPem: bytes(root.certPem),
      keyPem: bytes(root.keyPem),
      joinTokens: { worker: token(), manager: token() },
    }
    const objects = [{ cluster: { id: 'c1', spec: defaultClusterSpec(), rootCa } }]
    return new World(random, (await createTestStore({ objects })).store)
  }

  get cluster(): Cluster & { readonly rootCa: RootCa } {
    const cluster = this.#store.view().cluster()
    assert(cluster?.rootCa !== undefined)
    return { ...cluster, rootCa: cluster.rootCa }
  }

  /** As `docker swarm ca --rotate`. */
  async rotate(): Promise<void> {
    const { id, meta, spec = defaultClusterSpec() } = this.cluster
    await this.#control.update(
      make('UpdateObjectRequest', {
        kind: 'cluster',
        id,
        version: meta?.version ?? 0,
        spec: { cluster: { ...spec, caForceRotate: spec.caForceRotate + 1 } },
      }),
      new AbortController().signal,
    )
  }

  /** Another manager leads, with nothing but the store. */
  async changeLeader(): Promise<void> {
    await this.#rotation[Symbol.asyncDispose]()
    this.#rotation = this.#lead()
  }

  async join(): Promise<void> {
    const token = this.cluster.rootCa.joinTokens?.worker ?? ''
    const rootPem = text(this.#certificates.getRootCa().certPem)
    verifyRootDigest(rootPem, parseJoinToken(token))
    // If the root was rotated while the host was joining, its token is no longer valid.
    if (this.#random.next() < 0.3) await this.rotate()
    if (this.cluster.rootCa.joinTokens?.worker !== token) return this.join()
    const { csrPem, keyPem } = createCertificateRequest()
    const request = make('IssueCertificateRequest', { csrPem: bytes(csrPem), token, availability: 'active' })
    const { nodeId, certPem, rootCaCertPem } = await this.#certificates.issue(request, callerOf(undefined))
    this.hosts.push({ id: nodeId, certPem: text(certPem), keyPem, trustedPem: text(rootCaCertPem) })
  }

  /** Handles a session message: the trusted roots, and perhaps a request to renew the certificate. */
  async hear(host: Host, options: { readonly isAnswerLost: boolean }): Promise<void> {
    // A session begins with a registration.
    await this.report(host)
    host.trustedPem = authorityOf(this.cluster.rootCa).trustedPem
    const wanted = this.#rotation.issuerFor(host.id)
    const { certIssuerPublicKey } = nodeTlsInfo({ ...host, rootCertPem: host.trustedPem })
    if (wanted.length === 0 || Buffer.compare(wanted, keyDigest(certIssuerPublicKey)) === 0) return
    const { csrPem, keyPem } = createCertificateRequest()
    // Identified only by the key of its last certificate, which is enough.
    const request = make('IssueCertificateRequest', { csrPem: bytes(csrPem), held: proveKeyPossession(host, csrPem) })
    const { certPem, rootCaCertPem } = await this.#certificates.issue(request, callerOf(undefined))
    if (options.isAnswerLost) return
    Object.assign(host, { certPem: text(certPem), keyPem, trustedPem: text(rootCaCertPem) })
  }

  isAsked(host: Host): boolean {
    return this.#rotation.issuerFor(host.id).length > 0
  }

  /** Applies the node's report in a registration or heartbeat. */
  async report(host: Host, followsRoot = true): Promise<void> {
    const tlsInfo = nodeTlsInfo({ ...host, rootCertPem: host.trustedPem })
    await this.#store.update(tx => {
      const node = tx.get('node', host.id)
      if (node !== undefined)
        tx.update('node', {
          ...node,
          description: make('NodeDescription', {
            hostname: host.id,
            capability: followsRoot ? CAPABILITY : 1,
            tlsInfo,
          }),
        })
    })
  }

  async remove(host: Host): Promise<void> {
    this.hosts.splice(this.hosts.indexOf(host), 1)
    await this.#store.update(tx => tx.remove('node', host.id))
  }

  /** All nodes of the cluster accept each other's certificates at any time. */
  check(): void {
    for (const one of this.hosts)
      for (const other of this.hosts)
        assert.ok(this.#accepts(other.trustedPem, one.certPem), `${other.id} refuses the certificate of ${one.id}`)
  }

  #accepts(trustedPem: string, certPem: string): boolean {
    const pair = trustedPem + certPem
    const known = this.#accepted.get(pair)
    if (known !== undefined) return known
    const isAccepted = isIssuedBy(certPem, trustedPem)
    this.#accepted.set(pair, isAccepted)
    return isAccepted
  }

  async step(): Promise<void> {
    const host = this.hosts[randomInt(this.#random, this.hosts.length)]
    const dice = this.#random.next()
    if (dice < 0.08) await this.rotate()
    else if (dice < 0.16) await this.changeLeader()
    else if (dice < 0.24 || host === undefined) await this.join()
    else if (dice < 0.28) await this.remove(host)
    else if (dice < 0.6) await this.hear(host, { isAnswerLost: this.#random.next() < 0.3 })
    else if (dice < 0.9) await this.report(host)
    else await this.clock.advance(4_000)
    await this.clock.advance(1)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#rotation[Symbol.asyncDispose]()
  }

  #lead(): RootRotation {
    const rotation = new RootRotation({
      store: this.#store,
      clock: this.clock,
      logger: new MemoryLogger(),
      joinToken: root => createJoinToken(root, this.#random),
      refreshSessions: () => {},
    })
    rotation.start()
    return rotation
  }
}

function callerOf(nodeId: string | undefined): Parameters<CertificateService['issue']>[1] {
  return {
    identity: nodeId === undefined ? undefined : { nodeId, role: 'worker', clusterId: 'c1' },
    remoteAddress: '10.0.0.1',
    isLocal: false,
    signal: new AbortController().signal,
    metadata: {},
  }
}

test("nodes accept each other's certificates throughout a root rotation, and the rotation ends", async () => {
  let ended = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    await using world = await World.create(seed)
    for (let i = 0; i < 4; i++) await world.join()
    const { joinTokens, certPem } = world.cluster.rootCa
    const stolen = world.hosts.map(host => host.certPem)
    for (let step = 0; step < STEPS; step++) {
      await world.step()
      world.check()
    }
    await world.rotate()
    for (let round = 0; world.cluster.rootCa.rotation !== undefined; round++) {
      assert.ok(round < 20, `seed ${seed}: the rotation does not end`)
      for (const host of world.hosts) {
        await world.hear(host, { isAnswerLost: false })
        await world.report(host)
      }
      await world.clock.advance(4_000)
      world.check()
    }
    ended++
    const { rootCa } = world.cluster
    assert.notDeepEqual(rootCa.certPem, certPem)
    assert.ok(![rootCa.joinTokens?.worker, rootCa.joinTokens?.manager].includes(joinTokens?.worker))
    for (const host of world.hosts) await world.hear(host, { isAnswerLost: false })
    world.check()
    for (const old of stolen) assert.ok(!isIssuedBy(old, authorityOf(rootCa).trustedPem))
  }
  assert.equal(ended, SEEDS)
})

test("a request with a node's old key, or of a removed node, gets no certificate", async () => {
  await using world = await World.create(99)
  for (let i = 0; i < 2; i++) await world.join()
  const [host, other] = world.hosts
  assert(host !== undefined && other !== undefined)
  const copy = { ...host }
  for (let i = 0; i < 2; i++) {
    await world.rotate()
    await world.clock.advance(10)
    await world.hear(host, { isAnswerLost: false })
  }
  await assert.rejects(world.hear(copy, { isAnswerLost: false }), error => hasCode(error, 'certificate-outdated'))
  await world.remove(other)
  await assert.rejects(world.hear(other, { isAnswerLost: false }), error => hasCode(error, 'node-removed'))
})

test("a rotation is refused if a node's build does not support it, and the error names the node", async () => {
  await using world = await World.create(3)
  await world.join()
  const [host] = world.hosts
  assert(host !== undefined)
  await world.report(host, false)
  const { rootCa } = world.cluster
  await assert.rejects(world.rotate(), { code: 'rotation-needs-upgrade', message: new RegExp(host.id) })
  assert.deepEqual(world.cluster.rootCa, rootCa)
})

test('a root rotation renews the certificates of thirty nodes at a time', async () => {
  await using world = await World.create(7)
  for (let i = 0; i < 32; i++) await world.join()
  // Joining hosts may have started a rotation, and all have their first certificates.
  for (const host of world.hosts) await world.report(host)
  await world.rotate()
  await world.clock.advance(10)
  const askedCount = (): number => world.hosts.filter(host => world.isAsked(host)).length
  assert.equal(askedCount(), 30)
  await world.clock.advance(3_000)
  assert.equal(askedCount(), 32)
})
