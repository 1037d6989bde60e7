/** Eight faults that can be planted side by side, each in a service of its own. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { eventually } from '../until.ts'
import { appService, Shop, type AppOptions } from './shop.ts'

export const FAULTS = [
  'cpu-limit',
  'neighbour',
  'memory-limit',
  'full-host',
  'replica',
  'revision',
  'path',
  'database-lock',
] as const
export type Fault = (typeof FAULTS)[number]
export const SERVICES = ['web', 'api', 'search', 'media', 'cart', 'account', 'catalog', 'orders']

/** The host that is short of CPU and memory. Visitors come through host 1, and all else runs on host 2. */
const SMALL_HOST = 3
const IS_CGROUP_V2 = existsSync('/sys/fs/cgroup/cgroup.controllers')
const PATIENCE_MS = 5_000
const WAIT_MS = 120_000

/** What each service is like without its fault, and what the faults that come by `shoal up` change. */
const HEALTHY: Partial<Record<Fault, AppOptions>> = {
  'cpu-limit': { environment: { WORK_MS: '40' } },
  neighbour: { host: SMALL_HOST, environment: { WORK_MS: '35' } },
  'memory-limit': { limits: { memory: '96M' } },
  'full-host': { host: SMALL_HOST, limits: { memory: '1G' } },
  replica: { replicas: 3 },
}
const DEPLOYED: Partial<Record<Fault, AppOptions>> = {
  'cpu-limit': { limits: { cpus: '0.07' } },
  revision: { environment: { DELAY_MS: '400' } },
}

const DATABASE = {
  image: 'postgres:15',
  pull_policy: 'never',
  environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'shop' },
  volumes: ['data:/var/lib/postgresql/data'],
  deploy: { placement: { constraints: ['node.hostname==h2'] }, update_config: { monitor: '1s' } },
}

/** A shop of eight gunicorn services and PostgreSQL, with about ten requests a second. */
export class FaultyShop implements AsyncDisposable {
  readonly shop: Shop
  readonly #services: readonly string[]
  readonly #planted = new Set<Fault>()

  private constructor(shop: Shop, services: readonly string[]) {
    this.shop = shop
    this.#services = services
  }

  /** @param services the service for each of FAULTS */
  static async start(lab: string, services: readonly string[] = SERVICES): Promise<FaultyShop> {
    const faulty = new FaultyShop(await Shop.start(lab, [[], ['python', 'postgres'], ['python']]), services)
    try {
      await faulty.#open()
      return faulty
    } catch (error) {
      await faulty[Symbol.asyncDispose]()
      throw error
    }
  }

  serviceOf(fault: Fault): string {
    return this.#services[FAULTS.indexOf(fault)] ?? ''
  }

  /** Resolves when the fault is in effect. */
  async plant(fault: Fault): Promise<void> {
    this.#planted.add(fault)
    // Faults that are planted together share one `shoal up`. It comes first, since it checks that every site answers.
    await setImmediate()
    await this.#deploy()
    if (fault in DEPLOYED) return
    if (fault === 'neighbour') {
      // The quota confines the busy loops, and makes the host a small one.
      this.#limit('cpu', IS_CGROUP_V2 ? 'cpu.max' : 'cpu.cfs_quota_us', '70000')
      return this.#createNeighbour('batch_encoder', 9, 'bash', '-c', 'while :; do :; done')
    }
    if (fault === 'database-lock') {
      const lock = `BEGIN; LOCK TABLE ${this.serviceOf(fault)}; SELECT pg_sleep(7200)`
      return this.#exec('db', ['--detach'], 'psql', '-U', 'shop', '-c', lock)
    }
    if (fault === 'full-host') {
      const hold = 'import time; held = b"x" * 150 * 2**20; open("/tmp/held", "w"); time.sleep(7200)'
      await this.#createNeighbour('batch_importer', 1, 'python3', '-c', hold)
      const usedBytes = (): number =>
        Number(
          readFileSync(this.#cgroupFile('memory', IS_CGROUP_V2 ? 'memory.current' : 'memory.usage_in_bytes'), 'utf8'),
        )
      const importer = await this.#container(SMALL_HOST, 'batch_importer')
      await eventually(
        'the neighbour has its memory',
        WAIT_MS,
        () => this.shop.lab.ok(SMALL_HOST, 'exec', importer, 'ls', '/tmp/held'),
        1000,
      )
      this.#limit('memory', IS_CGROUP_V2 ? 'memory.max' : 'memory.limit_in_bytes', String(usedBytes() + 80 * 2 ** 20))
    }
    await this.#switch(fault, 'touch')
  }

  async mend(fault: Fault): Promise<void> {
    if (!(fault in DEPLOYED)) await this.#undo(fault)
    else
      await eventually(
        'the other faults are mended',
        2 * WAIT_MS,
        async () => [...this.#planted].every(each => each in DEPLOYED) || undefined,
      )
    this.#planted.delete(fault)
    if (fault in DEPLOYED) await this.#deploy()
  }

  async #undo(fault: Fault): Promise<void> {
    const { lab } = this.shop
    if (fault === 'neighbour') {
      await lab.ok(1, 'service', 'rm', 'batch_encoder')
      await eventually(
        'the busy loops end',
        WAIT_MS,
        async () => (await this.#containers(SMALL_HOST, 'batch_encoder')).length === 0 || undefined,
        1000,
      )
      return this.#limit('cpu', IS_CGROUP_V2 ? 'cpu.max' : 'cpu.cfs_quota_us', IS_CGROUP_V2 ? 'max' : '-1')
    }
    if (fault === 'database-lock')
      return this.#sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
    await this.#switch(fault, 'rm')
    if (fault !== 'full-host') return
    this.#limit('memory', IS_CGROUP_V2 ? 'memory.max' : 'memory.limit_in_bytes', IS_CGROUP_V2 ? 'max' : '-1')
    await lab.ok(1, 'service', 'rm', 'batch_importer')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.shop[Symbol.asyncDispose]()
  }

  async #open(): Promise<void> {
    const { shop } = this
    await this.#deploy()
    // On a busy machine, the lab's tasks together would otherwise get the CPU time of one process.
    const weight = IS_CGROUP_V2 ? `${shop.lab.name}-lab/cpu.weight` : `cpu/${shop.lab.name}-lab/cpu.shares`
    writeFileSync(`/sys/fs/cgroup/${weight}`, IS_CGROUP_V2 ? '2000' : '20480')
    await this.#sql(this.#services.map(name => `CREATE TABLE ${name} (id int);`).join(' '))
    for (const fault of FAULTS) {
      const paths = fault === 'path' ? ['/', '/items', '/report'] : ['/', '/items']
      shop.every(fault === 'replica' || fault === 'path' ? 600 : 1000, async number => {
        const response = await shop.visit(1, this.serviceOf(fault), paths[number % paths.length] ?? '/', PATIENCE_MS)
        response.resume()
      })
    }
  }

  async #deploy(): Promise<void> {
    const serviceFor = (fault: Fault): readonly [string, object] => {
      const name = this.serviceOf(fault)
      const options = { host: 2, ...HEALTHY[fault], ...(this.#planted.has(fault) && DEPLOYED[fault]) }
      return [name, appService(name, { ...options, environment: { ...options.environment, TABLE: name } })]
    }
    await this.shop.up(() => ({
      services: { db: DATABASE, ...Object.fromEntries(FAULTS.map(serviceFor)) },
      volumes: { data: {} },
    }))
  }

  /** Switches a fault of app.py in the first task of its service. */
  async #switch(fault: Fault, command: 'touch' | 'rm'): Promise<void> {
    const file = fault === 'full-host' || fault === 'memory-limit' ? 'memory' : fault
    await this.#exec(this.serviceOf(fault), [], command, `/tmp/${file}`)
  }

  async #sql(statements: string): Promise<void> {
    await this.#exec('db', [], 'psql', '-U', 'shop', '-c', statements)
  }

  async #exec(service: string, flags: readonly string[], ...command: readonly string[]): Promise<void> {
    const host = HEALTHY[FAULTS[this.#services.indexOf(service)] ?? 'path']?.host ?? 2
    await this.shop.lab.ok(host, 'exec', ...flags, await this.#container(host, `shop_${service}`), ...command)
  }

  async #container(host: number, service: string): Promise<string> {
    return eventually(`${service} runs`, WAIT_MS, async () => (await this.#containers(host, `${service}.1`))[0], 1000)
  }

  async #containers(host: number, prefix: string): Promise<readonly string[]> {
    return (await this.shop.lab.ok(host, 'ps', '-q', '-f', `name=^${prefix}\\.`)).match(/\S+/g) ?? []
  }

  async #createNeighbour(name: string, replicas: number, ...command: readonly string[]): Promise<void> {
    const place = `--replicas ${replicas} --constraint node.hostname==h${SMALL_HOST}`
    const flags = `-d --no-resolve-image --stop-signal KILL ${place}`
    await this.shop.lab.ok(1, 'service', 'create', '--name', name, ...flags.split(' '), 'python:3.11-slim', ...command)
  }

  #limit(controller: 'cpu' | 'memory', file: string, value: string): void {
    writeFileSync(this.#cgroupFile(controller, file), value)
  }

  /** A file of the cgroup that holds the small host's containers. */
  #cgroupFile(controller: 'cpu' | 'memory', file: string): string {
    return `/sys/fs/cgroup/${IS_CGROUP_V2 ? '' : `${controller}/`}${this.shop.lab.name}-lab/h${SMALL_HOST}/${file}`
  }
}
