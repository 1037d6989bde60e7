/** Thirteen faults that can be planted side by side, each in a service of its own. */
import { existsSync, writeFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import type { Cause } from '../../../src/features/diagnosis/model.ts'
import { eventually } from '../until.ts'
import { LAB_IMAGES, labPlacement, type Placement } from './placement.ts'
import { appService, Shop, type AppOptions } from './shop.ts'

/** Each fault with its right verdict. */
export const CAUSES = {
  'cpu-limit': 'cpu-limit',
  neighbour: 'neighbour',
  'memory-limit': 'memory-limit',
  'full-host': 'full-host',
  replica: 'replica',
  revision: 'revision',
  path: 'path',
  'database-lock': 'database-lock',
  thrashing: 'memory-limit',
  descriptors: 'application',
  dependency: 'dependency',
  'packet-loss': 'packet-loss',
  workers: 'application',
} as const satisfies Readonly<Record<string, Cause>>
export type Fault = keyof typeof CAUSES
export const FAULTS = Object.keys(CAUSES) as readonly Fault[]
export const SERVICES: readonly string[] =
  'web api search media cart account catalog orders archive export login feed mail'.split(' ')

const ON_SMALL_HOST: readonly Fault[] = ['neighbour', 'full-host']
const PATIENCE_MS = 5_000
/** The visitors of the service whose workers are all busy wait for their pages. */
const LONG_PATIENCE_MS = 120_000
const WAIT_MS = 240_000
const ENCODERS = 9

/** What each service is like without its fault, and what the faults that come by `shoal up` change. */
const HEALTHY: Partial<Record<Fault, AppOptions>> = {
  'cpu-limit': { environment: { WORK_MS: '40' } },
  neighbour: { environment: { WORK_MS: '35' } },
  'memory-limit': { limits: { memory: '96M' } },
  'full-host': { limits: { memory: '1G' } },
  replica: { replicas: 3 },
  thrashing: { limits: { memory: '64M' } },
  dependency: { environment: { CACHE_URL: 'redis://cache:6379' } },
}
const DEPLOYED: Partial<Record<Fault, (placement: Placement) => AppOptions>> = {
  'cpu-limit': ({ isEmulated }) =>
    isEmulated ? { limits: { cpus: '0.3' }, environment: { WORK_MS: '160' } } : { limits: { cpus: '0.07' } },
  revision: () => ({ environment: { DELAY_MS: '400' } }),
}

const DATABASE = {
  image: 'postgres:15',
  environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD: 'shop' },
  volumes: ['data:/var/lib/postgresql/data'],
}
const CACHE = { image: 'redis:7', command: 'redis-server --protected-mode no' }
/** Synced piece by piece, since unwritten pages could get it killed. */
const WRITE_CATALOG = `import os
with open("/tmp/catalog", "wb", 0) as file:
    for _ in range(32): file.write(b"x" * 4 * 2**20); os.fdatasync(file)`
const LOSE_PACKETS = `add table ip loss; add chain ip loss in { type filter hook input priority 0; };
  add rule ip loss in iif != lo numgen random mod 4 0 drop`

/** A shop of thirteen gunicorn services, PostgreSQL and Redis, with about fifteen requests a second. */
export class FaultyShop implements AsyncDisposable {
  readonly shop: Shop
  readonly #placement: Placement
  readonly #services: readonly string[]
  readonly #planted = new Set<Fault>()
  /** The faults whose services are deployed and visited. */
  #present: readonly Fault[] = FAULTS
  #deployments = 0

  private constructor(shop: Shop, placement: Placement, services: readonly string[]) {
    this.shop = shop
    this.#placement = placement
    this.#services = services
  }

  /** On a lab of three hosts. @param services the service for each of FAULTS */
  static async start(lab: string, services: readonly string[] = SERVICES): Promise<FaultyShop> {
    const shop = await Shop.start(lab, LAB_IMAGES)
    try {
      return await FaultyShop.open(shop, labPlacement(shop), { services })
    } catch (error) {
      await shop[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Deploys the healthy services, and sends visitors. */
  static async open(
    shop: Shop,
    placement: Placement,
    { services = SERVICES, faults = FAULTS } = {},
  ): Promise<FaultyShop> {
    const faulty = new FaultyShop(shop, placement, services)
    faulty.#present = faults
    await faulty.#open()
    return faulty
  }

  serviceOf(fault: Fault): string {
    return this.#services[FAULTS.indexOf(fault)] ?? ''
  }

  /** Replaces the services by healthy ones for these faults. An emulated machine cannot carry all at once. */
  async switchTo(faults: readonly Fault[]): Promise<void> {
    this.#present = faults
    this.#planted.clear()
    await this.#deploy()
  }

  /** Resolves when the fault is in effect. */
  async plant(fault: Fault): Promise<void> {
    this.#planted.add(fault)
    // Faults that are planted together share one `shoal up`. It comes first, since it checks that every site answers.
    await setImmediate()
    await this.#deploy()
    if (fault in DEPLOYED) return
    if (fault === 'neighbour') return this.#placement.favour(await this.makeBusy())
    if (fault === 'dependency') return this.#scaleCache(0)
    if (fault === 'packet-loss') return this.#nft(fault, LOSE_PACKETS)
    if (fault === 'database-lock')
      return this.#sql(`BEGIN; LOCK TABLE ${this.serviceOf(fault)}; SELECT pg_sleep(7200)`, '--detach')
    if (fault === 'full-host') await this.#fillSmallHost()
    if (fault === 'thrashing') await this.#inTask(fault, `docker exec $task python3 -c '${WRITE_CATALOG}'`)
    await this.#switch(fault, 'touch')
  }

  /** Keeps all CPUs of the small host busy, until the fault `neighbour` is mended. @returns the busy containers */
  async makeBusy(): Promise<readonly string[]> {
    const encoders = (): Promise<readonly string[]> => this.#containers(this.#placement.small, 'batch_encoder')
    if ((await encoders()).length === 0)
      await this.#createNeighbour('batch_encoder', ENCODERS, 'bash', '-c', 'while :; do :; done')
    const allRun = async (): Promise<readonly string[] | undefined> => {
      const ids = await encoders()
      return ids.length === ENCODERS ? ids : undefined
    }
    return eventually('the busy loops run', WAIT_MS, allRun, 1000)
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
        async () => (await this.#containers(this.#placement.small, 'batch_encoder')).length === 0 || undefined,
        1000,
      )
      return this.#placement.favour([])
    }
    if (fault === 'dependency') return this.#scaleCache(1)
    if (fault === 'packet-loss') return this.#nft(fault, 'delete table ip loss')
    if (fault === 'database-lock')
      return this.#sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
    await this.#switch(fault, 'rm')
    if (fault !== 'full-host') return
    await this.#limitMemory('$none')
    await lab.ok(1, 'service', 'rm', 'batch_importer')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.shop[Symbol.asyncDispose]()
  }

  async #open(): Promise<void> {
    const { shop } = this
    await this.#deploy()
    // On a busy machine, the lab's tasks together would otherwise get the CPU time of one process.
    const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers')
    const weight = isV2 ? `${shop.lab.name}-lab/cpu.weight` : `cpu/${shop.lab.name}-lab/cpu.shares`
    writeFileSync(`/sys/fs/cgroup/${weight}`, isV2 ? '2000' : '20480')
    await this.#sql(this.#services.map(name => `CREATE TABLE ${name} (id int);`).join(' '))
    for (const fault of FAULTS) {
      const paths = fault === 'path' ? ['/', '/items', '/report'] : ['/', '/items']
      const patienceMs = fault === 'workers' ? LONG_PATIENCE_MS : PATIENCE_MS
      shop.every(fault === 'replica' || fault === 'path' ? 600 : 1000, async number => {
        if (!this.#present.includes(fault) || (this.#placement.isEmulated && this.#deployments > 0)) return
        const response = await shop.visit(1, this.serviceOf(fault), paths[number % paths.length] ?? '/', patienceMs)
        response.resume()
      })
    }
  }

  async #deploy(): Promise<void> {
    const serviceFor = (fault: Fault): readonly [string, object] => {
      const name = this.serviceOf(fault)
      const options = {
        hostname: this.#hostOf(fault),
        ...HEALTHY[fault],
        ...(this.#planted.has(fault) && DEPLOYED[fault]?.(this.#placement)),
      }
      return [name, appService(name, { ...options, environment: { ...options.environment, TABLE: name } })]
    }
    const placed = {
      pull_policy: 'never',
      deploy: {
        placement: { constraints: [`node.hostname==${this.#placement.data}`] },
        update_config: { monitor: '1s' },
      },
    }
    this.#deployments++
    const file = (): object => ({
      services: {
        db: { ...DATABASE, ...placed },
        cache: { ...CACHE, ...placed },
        ...Object.fromEntries(this.#present.map(serviceFor)),
      },
      volumes: { data: {} },
    })
    await this.shop.up(file).finally(() => this.#deployments--)
  }

  #hostOf(fault: Fault): string {
    return ON_SMALL_HOST.includes(fault) ? this.#placement.small : this.#placement.others
  }

  /** Switches a fault of app.py. */
  async #switch(fault: Fault, command: 'touch' | 'rm'): Promise<void> {
    const file = fault === 'full-host' || fault === 'memory-limit' ? 'memory' : fault
    await this.#inTask(fault, `docker exec $task ${command} /tmp/${file}`)
  }

  async #nft(fault: Fault, commands: string): Promise<void> {
    await this.#inTask(fault, `nsenter -n -t "$(docker inspect -f {{.State.Pid}} $task)" nft '${commands}'`)
  }

  /** Runs a script on the host of a fault, where `$task` is the container of its service's first task. */
  async #inTask(fault: Fault, script: string): Promise<void> {
    const host = this.#hostOf(fault)
    await this.#placement.sh(host, `task=${await this.#container(host, `shop_${this.serviceOf(fault)}`)}\n${script}`)
  }

  async #sql(statements: string, flag = ''): Promise<void> {
    const { data } = this.#placement
    const database = await this.#container(data, 'shop_db')
    await this.#placement.sh(data, `docker exec ${flag} ${database} psql -U shop -c "${statements}"`)
  }

  async #scaleCache(replicas: number): Promise<void> {
    await this.shop.lab.ok(1, 'service', 'scale', '--detach', `shop_cache=${replicas}`)
  }

  async #container(host: string, service: string): Promise<string> {
    return eventually(`${service} runs`, WAIT_MS, async () => (await this.#containers(host, `${service}.1`))[0], 1000)
  }

  async #containers(host: string, prefix: string): Promise<readonly string[]> {
    return (await this.#placement.sh(host, `docker ps -q --no-trunc -f 'name=^${prefix}\\.'`)).match(/\S+/g) ?? []
  }

  async #createNeighbour(name: string, replicas: number, ...command: readonly string[]): Promise<void> {
    const place = `--replicas ${replicas} --constraint node.hostname==${this.#placement.small}`
    const flags = `-d --no-resolve-image --stop-signal KILL ${place}`
    await this.shop.lab.ok(1, 'service', 'create', '--name', name, ...flags.split(' '), 'python:3.11-slim', ...command)
  }

  async #fillSmallHost(): Promise<void> {
    const { small } = this.#placement
    const hold = 'import time; held = b"x" * 150 * 2**20; open("/tmp/held", "w"); time.sleep(7200)'
    await this.#createNeighbour('batch_importer', 1, 'python3', '-c', hold)
    const isHeld = `docker exec ${await this.#container(small, 'batch_importer')} ls /tmp/held`
    await eventually('the neighbour has its memory', WAIT_MS, () => this.#placement.sh(small, isHeld), 1000)
    await this.#limitMemory('$(($(cat $used) + 80 * 2**20))')
  }

  /** Limits all containers of the small host. @param limit may use `$none`, and the file `$used` */
  async #limitMemory(limit: string): Promise<void> {
    const { small, cgroup } = this.#placement
    await this.#placement.sh(
      small,
      `cd /sys/fs/cgroup
      if [ -e cgroup.controllers ]; then cd ${cgroup}; file=memory.max used=memory.current none=max
      else cd memory/${cgroup}; file=memory.limit_in_bytes used=memory.usage_in_bytes none=-1; fi
      echo ${limit} >$file`,
    )
  }
}
