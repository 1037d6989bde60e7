import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { SwarmInfo } from '../../../../../src/api/engine/engine-json.ts'
import type { Swarm } from '../../../../../src/api/engine/swarm-json.ts'
import { ApiClient } from '../../../../../src/client/api-client.ts'
import type { AdoptHost, AdoptDeps, EngineName } from '../../../../../src/machine/adopt/adopt-host.ts'
import type { AdoptOptions } from '../../../../../src/machine/adopt/adopt-swarm.ts'
import { swarmOf } from '../../../../../src/machine/adopt/connect.ts'
import type { ClusterPlan } from '../../../../../src/machine/adopt/plan/plan-cluster.ts'
import { SystemClock } from '../../../../../src/platform/clock/system-clock.ts'
import { OLD_DOCKER } from '../../../../support/current-docker.ts'
import { CURL, run, type Output } from '../../../../support/lab.ts'
import { Peer } from '../../../../support/peer.ts'

const TIMEOUT_MS = 90_000

/** A real Docker swarm on hosts of the namespace lab. Shoal is started there instead of being installed over SSH. */
export class AdoptLab implements AsyncDisposable {
  readonly peer: Peer
  readonly hosts: readonly AdoptHost[]
  /** What the runs have reported. */
  readonly lines: string[] = []

  private constructor(peer: Peer) {
    this.peer = peer
    this.hosts = peer.hosts.map(host => ({
      hostname: `h${host}`,
      sockets: { docker: this.socket('docker', host), shoal: this.socket('shoal', host) },
      docker: new ApiClient({ kind: 'unix', path: this.socket('docker', host) }),
      shoal: new ApiClient({ kind: 'unix', path: this.socket('shoal', host) }),
      run: async script => this.sh(host, script),
      disableDocker: async () => peer.stop(host),
    }))
  }

  /** Host 1 is the manager. */
  static async up(name: string, hosts: number): Promise<AdoptLab> {
    const lab = new AdoptLab(await Peer.up(name, hosts, OLD_DOCKER))
    await lab.peer.form(1).catch(async (error: unknown) => {
      await lab[Symbol.asyncDispose]()
      throw error
    })
    return lab
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.peer[Symbol.asyncDispose]()
  }

  socket(engine: EngineName, host: number): string {
    return join(this.peer.folder, `h${host}`, `${engine}.sock`)
  }

  /** The stock CLI against one engine of a host. */
  async cli(engine: EngineName, host: number, args: readonly string[], input: string | Buffer = ''): Promise<string> {
    return must(run('docker', ['-H', `unix://${this.socket(engine, host)}`, ...args], { input }))
  }

  async sh(host: number, script: string): Promise<string> {
    return must(this.peer.lab('exec', String(host), 'sh', '-ec', script))
  }

  async fetch(host: number, port: number): Promise<string> {
    return must(this.peer.lab('client', ...CURL, `http://10.99.0.${host}:${port}`))
  }

  options(more: Partial<AdoptOptions> = {}): AdoptOptions {
    return {
      stacks: [],
      isCheck: false,
      confirm: async () => {},
      cluster: {},
      setUp: async plan => this.#setUp(plan),
      secrets: new Map(),
      mayReadSecrets: false,
      askSecret: async () => undefined,
      ...more,
    }
  }

  /** @param options.killAt aborts the run when it reports such a line */
  parts({ timeoutMs = TIMEOUT_MS, killAt }: { readonly timeoutMs?: number; readonly killAt?: RegExp } = {}): AdoptDeps {
    const abort = new AbortController()
    this.lines.length = 0
    const report = (line: string): void => {
      this.lines.push(line)
      if (killAt?.test(line) !== true) return
      abort.abort(new Error('killed'))
      abort.signal.throwIfAborted()
    }
    return { clock: new SystemClock(), signal: abort.signal, timeoutMs, report, registryHeaders: async () => ({}) }
  }

  async #setUp({ nodes, swarmPort, dataPathPort, addressPools }: ClusterPlan): Promise<void> {
    let tokens: Swarm['JoinTokens']
    for (const { hostname, role, address } of nodes) {
      const api = this.hosts.find(host => host.hostname === hostname)?.shoal
      assert(api !== undefined)
      const swarm = await swarmOf(api).catch(async (): Promise<SwarmInfo> => {
        await must(this.peer.lab('start', hostname.slice(1)))
        return {}
      })
      const addresses = { ListenAddr: `0.0.0.0:${swarmPort}`, AdvertiseAddr: `${address}:${swarmPort}` }
      if (swarm.LocalNodeState !== 'active')
        await (tokens === undefined
          ? api.post('/swarm/init', { ...addresses, DataPathPort: dataPathPort, DefaultAddrPool: addressPools })
          : api.post('/swarm/join', {
              ...addresses,
              RemoteAddrs: [`${nodes[0]?.address ?? ''}:${swarmPort}`],
              JoinToken: role === 'manager' ? tokens?.Manager : tokens?.Worker,
            }))
      tokens ??= (await api.get('/swarm')).JoinTokens
    }
  }
}

async function must(work: Promise<Output>): Promise<string> {
  const { status, stdout, stderr } = await work
  assert.equal(status, 0, stderr)
  return stdout.trim()
}
