import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CallStreamClient } from '../../../src/api/calls/call-stream-client.ts'
import { make, type Draft } from '../../../src/api/codec/codec.ts'
import { CONTROL_RPC, MANAGER_ADMIN_RPC, RAFT_MEMBERSHIP_RPC } from '../../../src/api/generated/methods.ts'
import type { ManagerStatusResponse, UpdateObjectRequest } from '../../../src/api/generated/control.ts'
import { defaultClusterSpec } from '../../../src/api/swarm/default-cluster-spec.ts'
import type { Config } from '../../../src/api/generated/objects.ts'
import { requestCertificate } from '../../../src/ca/ca-client.ts'
import { createJoinToken } from '../../../src/ca/join-token.ts'
import type { ManagerConfig, ManagerOrders } from '../../../src/node/manager-config.ts'
import { MANAGER_NODE_ARGUMENTS } from '../../../src/node/manager-process.ts'
import { CertificateFiles } from '../../../src/platform/certificates/certificate-files.ts'
import { CryptoRandom } from '../../../src/platform/clock/crypto-random.ts'
import type { RpcClient } from '../../../src/base/rpc.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { fixedCredentials } from '../../../src/platform/rpc/credentials-source.ts'
import { createInsecureDialer, GrpcDialer } from '../../../src/platform/rpc/grpc-dialer.ts'
import { createTestCluster, type TestCluster } from '../../support/test-cluster.ts'
import { eventually } from '../../support/until.ts'
import { Child } from './child.ts'
import { LeanCalls } from './lean-calls.ts'
import type { Subject, Writer } from './subject.ts'

const FIRST_PORT = 23777
const CLUSTER_ID = 'benchcluster'
/** As deploy/bin/shoal gives it to a daemon, and a daemon to its manager. */
const ENVIRONMENT = { MALLOC_ARENA_MAX: '2' }
/** While a measured wait goes on. */
export const POLL_MS = 50
const START_TIMEOUT_MS = 60_000
/** Objects that are made at once before a run. */
const PREPARED_AT_ONCE = 32

/** What ManagerCluster.start can vary. */
export interface ManagerClusterOptions {
  /** Further arguments of node, for each manager: a profile, a limit. */
  readonly nodeArgs?: readonly string[]
  /** Besides that of this process. */
  readonly environment?: Readonly<Record<string, string>>
}

/**
 * Manager processes as the daemon starts them, each with its log and state in a folder of its own: mutual TLS between
 * them, a Unix socket for callers of their host.
 */
export class ManagerCluster implements Subject {
  readonly name = 'shoal'
  readonly #folder: string
  readonly #trust: TestCluster = createTestCluster(CLUSTER_ID)
  readonly #managerToken = createJoinToken(this.#trust.root.certPem, new CryptoRandom())
  readonly #nodeArgs: readonly string[]
  readonly #environment: Readonly<Record<string, string>>
  readonly #children: Child[] = []
  readonly #dialer = createInsecureDialer()

  private constructor(folder: string, { nodeArgs = [], environment = {} }: ManagerClusterOptions) {
    this.#folder = folder
    this.#nodeArgs = nodeArgs
    this.#environment = { ...ENVIRONMENT, ...environment }
  }

  static async start(folder: string, count: number, options: ManagerClusterOptions = {}): Promise<ManagerCluster> {
    const cluster = new ManagerCluster(folder, options)
    for (let i = 0; i < count; i++) await cluster.add()
    return cluster
  }

  get pids(): readonly number[] {
    return this.#children.map(child => child.pid)
  }

  /** Founds the cluster or joins it, and waits until the new manager is a voter. @returns its number */
  async add(timeoutMs = START_TIMEOUT_MS): Promise<number> {
    const i = this.#children.length
    this.#children.push(
      new Child(
        process.execPath,
        [
          ...MANAGER_NODE_ARGUMENTS,
          ...this.#nodeArgs,
          fileURLToPath(new URL('../../../src/daemon/manager/manager-main.js', import.meta.url)),
          await this.#configure(i),
        ],
        JSON.stringify(this.#orders(i)),
        this.#environment,
      ),
    )
    const isVoter = async (): Promise<true | undefined> => {
      await using client = this.#dialer.dial(this.socket(i))
      const { members, selfId } = await client.unary(RAFT_MEMBERSHIP_RPC.members, {})
      const self = members.find(member => member.raftId === selfId)
      return ((await this.status(i)).hasLeader && self !== undefined && !self.learner) || undefined
    }
    await eventually(`manager ${i} is a voter`, timeoutMs, isVoter, POLL_MS)
    return i
  }

  async status(i: number): Promise<ManagerStatusResponse> {
    await using client = this.#dialer.dial(this.socket(i))
    return await client.unary(MANAGER_ADMIN_RPC.status, {})
  }

  /** The number of the manager that leads. */
  async leader(): Promise<number> {
    return eventually('a manager leads', START_TIMEOUT_MS, async () => {
      for (let i = 0; i < this.#children.length; i++) if ((await this.status(i)).leader) return i
      return undefined
    })
  }

  /** As a daemon calls the manager of its host. */
  async caller(): Promise<RpcClient> {
    return new CallStreamClient(this.#dialer, this.socket(await this.leader()), new SystemClock())
  }

  /** Issues a worker's certificate. @returns dials the manager of a number as that worker */
  workerDialer(nodeId: string): (i: number) => RpcClient {
    const credentials = this.#trust.node(nodeId, 'worker')
    const dialer = new GrpcDialer({ credentials: fixedCredentials(credentials) })
    return i => dialer.dial(`127.0.0.1:${FIRST_PORT + i}`)
  }

  /** Each key is a config; a put is an update of its one label, with the version the last one answered. */
  async writer(keys: number): Promise<Writer> {
    await using caller = await this.caller()
    const configs: Config[] = []
    for (let first = 0; first < keys; first += PREPARED_AT_ONCE) {
      configs.push(
        ...(await Promise.all(
          Array.from({ length: Math.min(PREPARED_AT_ONCE, keys - first) }, (_, i) =>
            createConfig(caller, `key-${process.pid}-${performance.now()}-${first + i}`),
          ),
        )),
      )
    }
    const calls = await LeanCalls.connect(this.socket(await this.leader()))
    return {
      put: async (key, value) => {
        configs[key] = await updateConfig(calls, configs[key] as Config, value)
      },
      [Symbol.asyncDispose]: async () => calls[Symbol.dispose](),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map(child => child[Symbol.asyncDispose]()))
  }

  /** The address for callers on the manager's host. */
  socket(i: number): string {
    return `unix:${join(this.#folder, `manager${i}.sock`)}`
  }

  async #configure(i: number): Promise<string> {
    const stateFolder = join(this.#folder, `manager${i}`)
    const certificateFolder = join(this.#folder, `certificates${i}`)
    mkdirSync(stateFolder, { recursive: true })
    const { nodeId, certPem, keyPem } = await this.#certify(i)
    const files = new CertificateFiles(certificateFolder)
    await files.saveRoot(this.#trust.root.certPem)
    await files.saveNode({ certPem, keyPem })
    const address = `127.0.0.1:${FIRST_PORT + i}`
    const config: ManagerConfig = {
      nodeId,
      clusterId: CLUSTER_ID,
      listenAddress: address,
      advertiseAddress: address,
      socketPath: this.socket(i).slice('unix:'.length),
      certificateFolder,
      stateFolder,
      logLevel: 'error',
      ...(i === 0 ? {} : { joinAddress: `127.0.0.1:${FIRST_PORT}` }),
    }
    const path = join(this.#folder, `manager${i}.json`)
    writeFileSync(path, JSON.stringify(config))
    return path
  }

  /** All but the first join with the token, because the leader admits only nodes that its store has as managers. */
  async #certify(i: number): Promise<{ readonly nodeId: string; readonly certPem: string; readonly keyPem: string }> {
    if (i === 0) return { nodeId: 'benchnode', ...this.#trust.node('benchnode', 'manager') }
    const rootCertPem = this.#trust.root.certPem
    const { identity, certPem, keyPem } = await requestCertificate({
      dialer: new GrpcDialer({ credentials: fixedCredentials({ rootCertsPem: rootCertPem }) }),
      address: `127.0.0.1:${FIRST_PORT}`,
      rootCertPem,
      nowMs: Date.now(),
      token: this.#managerToken,
    })
    return { nodeId: identity.nodeId, certPem, keyPem }
  }

  #orders(i: number): ManagerOrders {
    const ring = { keys: [], isSealing: false }
    if (i > 0) return { ring }
    const { root } = this.#trust
    const token = (): string => createJoinToken(root.certPem, new CryptoRandom())
    return {
      ring,
      bootstrap: {
        rootCertPem: root.certPem,
        rootKeyPem: root.keyPem,
        workerToken: token(),
        managerToken: this.#managerToken,
        addressPool: [],
        subnetSize: 0,
        dataPathPort: 0,
        spec: defaultClusterSpec(),
        availability: 'active',
        unlockKey: '',
      },
    }
  }
}

/** A config of this name with some data. */
export async function createConfig(
  caller: RpcClient,
  name: string,
  data: Uint8Array = new Uint8Array([1]),
): Promise<Config> {
  const { object } = await caller.unary(CONTROL_RPC.create, {
    spec: { config: make('ConfigSpec', { annotations: { name: name.replaceAll('.', '_') }, data }) },
  })
  if (object?.config === undefined) throw new Error('the manager answered without a config')
  return object.config
}

async function updateConfig(calls: LeanCalls, config: Config, value: string): Promise<Config> {
  const method = CONTROL_RPC.update
  const spec = { config: { annotations: { name: config.spec?.annotations?.name ?? '', labels: { value } } } }
  const request: Draft<UpdateObjectRequest> = {
    kind: 'config',
    id: config.id,
    version: config.meta?.version ?? 0,
    spec,
  }
  const answer = await calls.call(method.path, method.encodeRequest(request as UpdateObjectRequest))
  const { object } = method.decodeResponse(answer)
  if (object?.config === undefined) throw new Error('the manager answered without a config')
  return object.config
}
