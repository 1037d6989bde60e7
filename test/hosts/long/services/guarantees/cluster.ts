/** The hosts of a run, the build that each one has, and what their API says. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { StickyVolumeJson, StickyVolumeList } from '../../../../../src/api/engine/sticky-volume-json.ts'
import type { Node, Service, Task } from '../../../../../src/api/engine/swarm-json.ts'
import type { TroublesJson } from '../../../../../src/api/engine/trouble-json.ts'
import { ApiClient, type Query } from '../../../../../src/client/api-client.ts'
import { Lab, run, type Output } from '../../../../support/lab.ts'
import { importPostgres } from '../../../../support/postgres.ts'
import { SmallDisk } from '../../../../support/small-disk.ts'
import { eventually } from '../../../../support/until.ts'
import { hostNumber } from '../../../../support/volume-lab.ts'
import { releasedBuild, startBuild, VERSION_0_2 } from '../../../upgrade/released-build.ts'
import { STACK, VOLUME } from './stack-file.ts'
import type { Role } from './story.ts'

export const MANAGERS = [1, 2, 3]
const WORKER = 4
export const HOSTS = [...MANAGERS, WORKER]
/** The longest wait for anything, on a busy machine. */
export const WAIT_MS = 180_000
const POLL_MS = 500
const READ_MS = 10_000
/** Each move of the volume leaves its old data behind for a week. */
const DISK = { megabytes: 4_000, inodes: 200_000 }

type Filters = Readonly<Record<string, readonly string[]>>

export const hostOf = (node: Node | undefined): number => hostNumber(node?.Description?.Hostname)

/** Repeats a check until it passes. */
export async function untilPasses<T>(what: string, check: () => Promise<T>): Promise<T> {
  return (await eventually(what, WAIT_MS, async () => ({ result: await check() }), POLL_MS)).result
}

export class Cluster implements AsyncDisposable {
  readonly lab: Lab
  readonly #released: string
  readonly #disks = new Map<number, SmallDisk>()
  readonly upgraded = new Set<number>()
  /** The host that has a fault now, which commands and reads avoid. */
  faulty: number | undefined
  #turn = 0

  private constructor(lab: Lab, released: string) {
    this.lab = lab
    this.#released = released
  }

  /** Forms a cluster of version 0.2.0. */
  static async up(name: string): Promise<Cluster> {
    const released = await releasedBuild(VERSION_0_2)
    const lab = await Lab.up(name, 0, { idleHosts: HOSTS.length, images: false })
    const cluster = new Cluster(lab, released)
    try {
      for (const host of HOSTS) cluster.#disks.set(host, await SmallDisk.mount(lab, host, DISK.megabytes, DISK.inodes))
      await Promise.all(HOSTS.map(async host => cluster.start(host)))
      await Promise.all([lab.form(HOSTS.length, MANAGERS.length), lab.importBusybox(HOSTS), importPostgres(lab, HOSTS)])
      return cluster
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  get isUpgraded(): boolean {
    return this.upgraded.size === HOSTS.length
  }

  diskOf(host: number): SmallDisk {
    return this.#disks.get(host) ?? assert.fail(`h${host} has no disk`)
  }

  async start(host: number): Promise<void> {
    await startBuild(this.lab, this.#buildOf(host), host)
  }

  /** The managers without a fault take turns. */
  nextManager(): number {
    const managers = MANAGERS.filter(host => host !== this.faulty)
    return managers[this.#turn++ % managers.length] ?? assert.fail('no manager is left')
  }

  /** Runs the command line of the build that the host has. */
  async shoal(args: readonly string[], host = this.nextManager()): Promise<Output> {
    return run(join(this.#buildOf(host), 'deploy/bin/shoal'), ['-H', `unix://${this.lab.socket(host)}`, ...args])
  }

  /** @throws AssertionError if the answer is marked as stale, as it is without a leader */
  async get<T>(path: string, query: Query = {}, host = this.nextManager()): Promise<T> {
    const api = new ApiClient({ kind: 'unix', path: this.lab.socket(host) })
    const request = { query, headers: { connection: 'close' }, signal: AbortSignal.timeout(READ_MS) }
    const response = await api.stream('GET', path, request)
    const body = await json(response)
    assert.equal(response.headers['shoal-stale'], undefined, `h${host} has no leader`)
    return body as T
  }

  async nodes(host?: number): Promise<readonly Node[]> {
    return this.get('/nodes', {}, host)
  }

  async service(name: string): Promise<Service> {
    return this.get(`/services/${name}`)
  }

  /** The tasks that are meant to run. */
  async tasks(filters: Filters = {}): Promise<readonly Task[]> {
    return this.get('/tasks', { filters: JSON.stringify({ ...filters, 'desired-state': ['running'] }) })
  }

  /** The ids of the containers that run on a host. */
  async containers(host: number, filters: Filters = {}): Promise<readonly string[]> {
    const query = { filters: JSON.stringify(filters) }
    return (await this.get<readonly { readonly Id: string }[]>('/containers/json', query, host)).map(({ Id }) => Id)
  }

  async volume(): Promise<StickyVolumeJson> {
    const { Volumes } = await this.get<StickyVolumeList>('/shoal/volumes')
    return Volumes.find(({ Name }) => Name === VOLUME) ?? assert.fail(`the cluster knows no volume ${VOLUME}`)
  }

  /** What `shoal status` shows. */
  async status(): Promise<TroublesJson> {
    return this.get('/shoal/troubles')
  }

  async resolve(role: Role): Promise<number> {
    if (role === 'worker') return WORKER
    return untilPasses(`the ${role} is known`, async () => {
      if (role === 'database') return hostNumber((await this.volume()).Node)
      const leader = hostOf((await this.nodes()).find(({ ManagerStatus }) => ManagerStatus?.Leader === true))
      assert(leader > 0)
      return role === 'leader' ? leader : (leader % MANAGERS.length) + 1
    })
  }

  /** What a person would look at after a violation. */
  async describe(): Promise<string> {
    const tasks = '{{.Name}} {{.ID}} {{.Node}} {{.DesiredState}} {{.CurrentState}} {{.Error}}'
    const commands = [
      ['node', 'ls'],
      ['stack', 'ps', '--no-trunc', '--format', tasks, STACK],
      ['stack', 'history', STACK],
      ['volume', 'status'],
      ['status'],
    ]
    const outputs = await Promise.all(commands.map(async args => this.shoal(args)))
    return outputs.map(({ stdout, stderr }) => stdout + stderr).join('')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.lab[Symbol.asyncDispose]()
  }

  #buildOf(host: number): string {
    return this.upgraded.has(host) ? process.cwd() : this.#released
  }
}
