/** A feature that the product lacks, in whole managers with their state and log on disk. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { make } from '../api/codec/codec.ts'
import { CA_RPC, CONTROL_RPC, DISPATCHER_RPC, RAFT_MEMBERSHIP_RPC, RECOVERY_RPC } from '../api/generated/methods.ts'
import { rpcMethod } from '../api/codec/rpc-method.ts'
import { CAPABILITY } from '../api/swarm/capability.ts'
import type { StringList } from '../api/generated/control.ts'
import type { Plugin } from '../api/generated/objects.ts'
import type { NodeRole } from '../api/generated/specs.ts'
import { streamOf, type RpcClient } from '../base/rpc.ts'
import { createCertificateRequest } from '../ca/certificate-request.ts'
import { createJoinToken } from '../ca/join-token.ts'
import { createRootCa } from '../ca/root-ca.ts'
import { CryptoRandom } from '../platform/clock/crypto-random.ts'
import { SystemClock } from '../platform/clock/system-clock.ts'
import { MemoryLogger } from '../platform/log/memory-logger.ts'
import { MemoryNetwork } from '../platform/rpc/memory-rpc.ts'
import { LevelStore } from '../platform/storage/level-store.ts'
import { ThreadedLog } from '../platform/storage/threaded-log.ts'
import { eventually } from '../../test/support/until.ts'
import { type ManagerFeature, checkKinds } from '../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, unaryRpc } from '../../manager/feature/rpc.ts'
import { managerFeatures } from './manager.ts'
import { Manager, type ManagerOptions } from '../../manager/manager.ts'
import { resourceKind } from '../../manager/store/resource-kind.ts'

const CLUSTER_ID = 'cluster1'
const SOON_MS = 60_000
const NOTES = resourceKind({ type: 'note', message: 'Plugin', countMax: 10, bytesMax: 1024 })
const PUT = rpcMethod<Plugin, StringList>('test.Notes/Put', 'unary', 'Plugin', 'StringList')
const LIST = rpcMethod<StringList, StringList>('test.Notes/List', 'unary', 'StringList', 'StringList')

/** Its loop marks each new note as seen. */
const NOTE_FEATURE: ManagerFeature = {
  name: 'notes',
  kinds: [NOTES],
  rpcs: ({ store }) => [
    unaryRpc(PUT, MANAGER_WRITE, async note => {
      await store.update(tx => NOTES.put(tx, note.name, note))
      return { values: [] }
    }),
    unaryRpc(LIST, MANAGER_READ, () => ({
      values: NOTES.list(store.view()).map(({ name, value }) => `${name} ${value.type}`),
    })),
  ],
  lead: () => ({
    reconcilers: [
      {
        name: 'notes',
        keys: view => NOTES.list(view).map(({ name }) => name),
        keysOf: change => NOTES.namesIn(change),
        decide: (view, name) => {
          const note = NOTES.get(view, name)?.value
          return { writes: note?.type === 'new' ? [NOTES.putWrite(view, name, { ...note, type: 'seen' })] : [] }
        },
      },
    ],
  }),
}
const WITH_NOTES = { features: [...managerFeatures(), NOTE_FEATURE] }

test('objects of a feature survive a restart, and a backup and a snapshot of a manager that lacks it', async () => {
  await using cluster = await Cluster.found()
  await cluster.put('first')
  await cluster.untilNotes('m1', 'first seen')

  await cluster.stop('m1')
  await cluster.start('m1', WITH_NOTES)
  await cluster.untilNotes('m1', 'first seen')

  const saved: Uint8Array[] = []
  for await (const { records } of cluster.local('m1').stream(RECOVERY_RPC.saveState, streamOf({})))
    saved.push(...records)
  await cluster.stop('m1')
  const restore = { records: () => streamOf(...saved), availability: 'active', workerGraceMs: 0 } as const
  const restored = await cluster.start('m2', { restore })
  await assert.rejects(cluster.local('m2').unary(LIST, { values: [] }), { code: 'no-such-method' })

  // The log of a restored manager begins after the backup, so the next one needs a snapshot.
  const nodeId = await cluster.admit('m2', 'manager', CAPABILITY)
  const joined = await cluster.start(nodeId, { ...WITH_NOTES, joinAddress: 'm2:2377' })
  await eventually('the new manager leads', SOON_MS, async () => {
    await restored.handOver()
    return joined.status().leader || undefined
  })
  await cluster.untilNotes(nodeId, 'first seen')
})

test("a feature's policy keeps workers out, and watches of the Control service show no payload", async () => {
  await using cluster = await Cluster.found()
  const worker = cluster.dial(await cluster.admit('m1', 'worker'), 'worker')
  await assert.rejects(worker.unary(LIST, { values: [] }), { code: 'not-allowed' })
  const other = cluster.dial(await cluster.admit('m1', 'manager', CAPABILITY), 'manager')
  assert.deepEqual(await other.unary(LIST, { values: [] }), { values: [] })
  await cluster.describe(other, CAPABILITY)

  let isWritten = false
  for await (const { events } of cluster.local('m1').stream(CONTROL_RPC.watch, streamOf(make('WatchRequest', {})))) {
    assert.ok(events.every(({ object }) => object?.resource === undefined))
    if (events.some(({ object }) => object?.config !== undefined)) break
    if (isWritten) continue
    isWritten = true
    await cluster.put('hidden')
    const config = make('ConfigSpec', { annotations: { name: 'last' }, data: new Uint8Array(1) })
    await cluster.local('m1').unary(CONTROL_RPC.create, { spec: { config } })
  }
})

test('once an object is stored, a node of 0.1.0 is neither promoted nor admitted as a manager', async () => {
  await using cluster = await Cluster.found()
  const local = cluster.local('m1')
  const id = await cluster.admit('m1', 'worker')
  await cluster.describe(cluster.dial(id, 'worker'), 3)
  const promote = async (): Promise<unknown> => {
    const { node } = (await local.unary(CONTROL_RPC.get, { kind: 'node', ref: id })).object ?? {}
    const spec = { node: { ...node?.spec, role: 'manager' as const } }
    const version = node?.meta?.version
    return local.unary(CONTROL_RPC.update, make('UpdateObjectRequest', { kind: 'node', id, version, spec }))
  }
  await cluster.put('first')
  const refusal = { code: 'manager-too-old', message: /cannot be a manager: .* needs Shoal 0\.2\.0 or later/ }
  await assert.rejects(promote(), refusal)
  await assert.rejects(cluster.admit('m1', 'manager'), refusal)

  // Downgraded after it got a manager's certificate.
  const downgraded = cluster.dial(await cluster.admit('m1', 'manager', CAPABILITY), 'manager')
  await assert.rejects(downgraded.unary(RAFT_MEMBERSHIP_RPC.join, { addr: 'old:2377', raftId: 0 }), refusal)

  await cluster.describe(cluster.dial(id, 'worker'), CAPABILITY)
  await promote()
})

test('two kinds cannot have one type', () => {
  assert.throws(
    () => checkKinds([NOTE_FEATURE, { name: 'twin', kinds: NOTE_FEATURE.kinds ?? [] }]),
    /two stored kinds have the type note/,
  )
})

class Cluster implements AsyncDisposable {
  readonly #clock = new SystemClock()
  readonly #random = new CryptoRandom()
  readonly #network = new MemoryNetwork({ clock: this.#clock })
  readonly #folder = mkdtempSync(join(tmpdir(), 'shoal-features-'))
  readonly #root = createRootCa({ nowMs: this.#clock.nowMs(), random: this.#random })
  readonly #tokens = {
    worker: createJoinToken(this.#root.certPem, this.#random),
    manager: createJoinToken(this.#root.certPem, this.#random),
  }
  readonly #running = new Map<string, readonly AsyncDisposable[]>()

  static async found(): Promise<Cluster> {
    const cluster = new Cluster()
    const keys = { rootCertPem: cluster.#root.certPem, rootKeyPem: cluster.#root.keyPem }
    const tokens = { workerToken: cluster.#tokens.worker, managerToken: cluster.#tokens.manager }
    const bootstrap = { ...keys, ...tokens, addressPool: [], subnetSize: 0, dataPathPort: 0 }
    await cluster.start('m1', { ...WITH_NOTES, bootstrap })
    await cluster.describe(cluster.local('m1'), CAPABILITY)
    return cluster
  }

  async start(nodeId: string, options: Partial<ManagerOptions>): Promise<Manager> {
    const folder = join(this.#folder, nodeId)
    mkdirSync(folder, { recursive: true })
    const kv = await LevelStore.open(join(folder, 'state'))
    const log = await ThreadedLog.open(join(folder, 'raft'), { owner: { clusterId: CLUSTER_ID, nodeId } })
    const manager = await Manager.start({
      features: managerFeatures(),
      ...{ clock: this.#clock, random: this.#random, logger: new MemoryLogger(), kv, log },
      ...{ nodeId, clusterId: CLUSTER_ID, pid: 1, onStop: () => {} },
      dialer: this.#network.createDialer({ identity: { nodeId, role: 'manager', clusterId: CLUSTER_ID } }),
      server: this.#network.createServer(),
      localServer: this.#network.createServer(),
      listenAddress: `${nodeId}:2377`,
      advertiseAddress: `${nodeId}:2377`,
      localAddress: `unix:/run/${nodeId}`,
      ...options,
    })
    this.#running.set(nodeId, [manager, log, kv])
    await eventually('a leader', SOON_MS, async () => manager.status().hasLeader || undefined)
    return manager
  }

  async stop(nodeId: string): Promise<void> {
    for (const part of this.#running.get(nodeId) ?? []) await part[Symbol.asyncDispose]()
    this.#running.delete(nodeId)
  }

  local(nodeId: string): RpcClient {
    return this.#network.createDialer().dial(`unix:/run/${nodeId}`)
  }

  /** The first manager, as another node reaches it. */
  dial(nodeId: string, role: NodeRole): RpcClient {
    return this.#network.createDialer({ identity: { nodeId, role, clusterId: CLUSTER_ID } }).dial('m1:2377')
  }

  /** The first step of a join. @returns the new node's id */
  async admit(via: string, role: NodeRole, capability?: number): Promise<string> {
    const csrPem = new TextEncoder().encode(createCertificateRequest().csrPem)
    const request = { csrPem, token: this.#tokens[role], availability: 'active', capability } as const
    return (await this.#network.createDialer().dial(`${via}:2377`).unary(CA_RPC.issueCertificate, request)).nodeId
  }

  /** Registers the caller as its agent would. */
  async describe(client: RpcClient, capability: number): Promise<void> {
    const description = make('NodeDescription', { capability })
    for await (const _ of client.stream(DISPATCHER_RPC.session, streamOf({ description, sessionId: '' }))) break
  }

  async put(name: string): Promise<void> {
    await this.local('m1').unary(PUT, { name, type: 'new' })
  }

  async untilNotes(via: string, wanted: string): Promise<void> {
    await eventually(wanted, SOON_MS, async () => {
      assert.deepEqual((await this.local(via).unary(LIST, { values: [] })).values, [wanted])
      return true
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const nodeId of [...this.#running.keys()]) await this.stop(nodeId)
    rmSync(this.#folder, { recursive: true })
  }
}
