import assert from 'node:assert/strict'
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { test } from 'node:test'
import { KnownMachines } from '../../../../../src/machine/known-machines.ts'
import { AcmeServer } from '../../../../support/acme-server.ts'
import { installPlugins } from '../../../../support/current-clients.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../../support/current-docker.ts'
import { DebianRegistry } from '../../../../support/debian-registry.ts'
import { dispose } from '../../../../support/dispose.ts'
import { Lab, type Output, run } from '../../../../support/lab.ts'
import { startBuild } from '../../../upgrade/released-build.ts'
import { type Directions, follow, readPage, type Terminal } from './follow.ts'
import { importImages } from './images.ts'

const HOST_NAMES = ['tern', 'gannet', 'puffin']
/** For `varying`, where the scheduler chooses the node. */
export const ANY_HOST = /\b(tern|gannet|puffin)\b/g
/** A lab host without a daemon, for the registry and other servers outside the cluster. */
export const OUTSIDE = 4
const OUTSIDE_NAME = /^(registry|git|hooks|nfs|mail|login)\./
const REGISTRY = 'registry.example.com'
/** Made of Debian's packages, since the lab reaches no public registry. */
const IMAGES = { python: 'python:3.13-slim', postgres: 'postgres:17' }
/** The first build of a framework takes minutes on a busy machine. */
const COMMAND_MS = 600_000

export interface Setting {
  /** Of the page. Default: docs/guide. */
  readonly folder?: string
  /** Of tern, gannet and puffin. Default: 1. */
  readonly hosts?: number
  /** Default: 1. With 0 the hosts form no cluster. */
  readonly managers?: number
  /** Of each daemon. */
  readonly flags?: readonly string[]
  /** The folder of the Shoal that the hosts and the reader have. Default: this checkout. */
  readonly build?: string
  /** Gives the hosts the images that the page names. Default: Python and PostgreSQL, if it names them. */
  readonly importImages?: (lab: Lab, hosts: readonly number[]) => Promise<unknown>
  /** Runs before the daemon of a host starts. */
  readonly prepareHost?: (lab: Lab, host: number) => Promise<unknown>
}

/** The test of a guide page. `prepare` sets up what the page assumes, and says what differs from it. */
export function testPage(name: string, setting: Setting, prepare?: (reader: Reader) => Promise<Directions>): void {
  const { folder = 'docs/guide' } = setting
  test(`${folder}/${name}.md works as written`, async () => {
    const page = readPage(name, folder)
    await using reader = await Reader.start(name, page, setting)
    await follow(page, reader, await prepare?.(reader))
  })
}

/**
 * The reader of a guide page: a computer with `shoal` and `docker`, whose current context is a cluster. The hosts have
 * the image busybox. They also get Python, PostgreSQL and an ACME server if the page names them.
 */
export class Reader implements Terminal, AsyncDisposable {
  readonly lab: Lab
  readonly home: string
  readonly folder: string
  readonly standIns: Record<string, string> = {}
  /** Of each command. A page's `export` adds to it. */
  readonly environment: Record<string, string>
  readonly #flags: readonly string[]
  readonly #owned: (AsyncDisposable | Disposable)[] = []
  #build: string
  #registry: DebianRegistry | undefined

  private constructor(lab: Lab, { flags = [], build = resolve('.') }: Setting) {
    this.lab = lab
    this.#build = build
    this.#flags = ['--insecure-registry', REGISTRY, ...flags]
    this.home = join(lab.folder, 'home')
    this.folder = join(this.home, 'shop')
    this.environment = {
      HOME: this.home,
      PATH: `${join(this.home, 'bin')}:${process.env['PATH'] ?? ''}`,
      DOCKER_CONFIG: join(this.home, '.docker'),
      DOCKER_HOST: '',
      DOCKER_CONTEXT: '',
      SHOAL_HOST: '',
      no_proxy: '*',
    }
    for (const host of [1, 2, 3, OUTSIDE]) this.standIns[`192.0.2.1${host}`] = `10.99.0.${host}`
  }

  static async start(name: string, page: string, setting: Setting): Promise<Reader> {
    const lab = await Lab.up(`guide${name.replaceAll('-', '')}`, 0, { idleHosts: OUTSIDE, images: false })
    const reader = new Reader(lab, setting)
    try {
      await reader.#furnishHome(page)
      if (page.includes('--acme-directory letsencrypt')) await reader.#startAuthority()
      await reader.#startCluster(page, setting)
      return reader
    } catch (error) {
      await dispose(reader)
      throw error
    }
  }

  async run(line: string, host?: string): Promise<Output> {
    const exported = /^export (\w+)=/.exec(line)?.[1]
    if (exported !== undefined) {
      this.environment[exported] = await this.ok(`${line.slice('export '.length)} && echo "$${exported}"`, host)
      return { status: 0, stdout: '', stderr: '' }
    }
    const number = HOST_NAMES.indexOf(host ?? '') + 1
    const [place, login] =
      host === undefined
        ? [['client'], 'mount --bind ~/hosts /etc/hosts']
        : [['exec', String(number)], `export DOCKER_HOST=unix://${this.lab.socket(number)}`]
    const script = `exec 2>&1; ${login}; cd ${this.folder}; ${line}`
    const env = { ...this.environment, LAB: this.lab.name }
    return run('bash', [this.lab.script, ...place, 'bash', '-c', script], { env, timeoutMs: COMMAND_MS })
  }

  /** Runs a command that the page does not show. */
  async ok(line: string, host?: string): Promise<string> {
    const { status, stdout, stderr } = await this.run(line, host)
    assert.equal(status, 0, `$ ${line}\n${stdout}${stderr}`)
    return stdout.trim()
  }

  /** Saves a file that the page assumes. */
  save(name: string, text: string): void {
    mkdirSync(dirname(join(this.folder, name)), { recursive: true })
    writeFileSync(join(this.folder, name), text)
  }

  /**
   * Pushes registry.example.com/shop/web:TAG, which serves "Shop TAG" and /health on port 8000.
   * @param prelude shell commands that run before the server, such as `exit 1`
   */
  async publish(tag: string, prelude = 'true'): Promise<void> {
    const { lab } = this
    this.#registry ??= this.own(await DebianRegistry.start(lab, OUTSIDE, { address: `10.99.0.${OUTSIDE}`, port: 80 }))
    const image = `${REGISTRY}/shop/web:${tag}`
    const files = `cd /www; echo Shop ${tag} >index.html; echo ok >health`
    const command = ['sh', '-c', `${prelude}; ${files}; trap 'exit 0' TERM; httpd -f -vv -p 8000 & wait`]
    const changes = ['-c', `CMD ${JSON.stringify(command)}`, '-c', 'EXPOSE 8000']
    await lab.ok(1, 'import', ...changes, join(lab.folder, 'busybox.tar'), image)
    await lab.ok(1, 'push', image)
    await lab.ok(1, 'rmi', image)
  }

  /** Starts the daemon of a host that is new, stopped or rebooted. */
  async boot(host: number): Promise<void> {
    const name = HOST_NAMES[host - 1] ?? ''
    await this.ok(`hostname ${name} && mount --bind ~/hosts /etc/hosts`, name)
    await startBuild(this.lab, this.#build, host, ...this.#flags)
  }

  /** Gives the reader another Shoal. The hosts get it at their next `boot`. */
  install(build: string): void {
    this.#build = build
    rmSync(join(this.home, 'bin/shoal'), { force: true })
    symlinkSync(join(build, 'deploy/bin/shoal'), join(this.home, 'bin/shoal'))
  }

  /** Saves the context of a manager's cluster, as `shoal machine` does. */
  async saveContext(name: string, host: number): Promise<void> {
    const id = await this.lab.ok(host, 'info', '--format', '{{.Swarm.Cluster.ID}}')
    await new KnownMachines(this.environment).saveCluster({ name, id, url: `unix://${this.lab.socket(host)}` })
  }

  /** Stops a server when the test ends. */
  own<T extends AsyncDisposable | Disposable>(server: T): T {
    this.#owned.unshift(server)
    return server
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await dispose(...this.#owned, this.lab)
  }

  async #furnishHome(page: string): Promise<void> {
    await unpackCurrentDocker()
    for (const folder of [this.folder, join(this.home, 'bin')]) mkdirSync(folder, { recursive: true })
    this.install(this.#build)
    symlinkSync(CURRENT_DOCKER.docker, join(this.home, 'bin/docker'))
    installPlugins(join(this.home, '.docker'))
    const domains = new Set([REGISTRY, ...(page.match(/([\w-]+\.)*example\.com/g) ?? [])])
    const lines = [
      '127.0.0.1 localhost',
      ...HOST_NAMES.map((name, at) => `10.99.0.${at + 1} ${name}`),
      ...[...domains].map(name => `10.99.0.${OUTSIDE_NAME.test(name) ? OUTSIDE : 1} ${name}`),
    ]
    writeFileSync(join(this.home, 'hosts'), `${lines.join('\n')}\n`)
    writeFileSync(join(this.home, '.curlrc'), 'silent\nshow-error\n')
  }

  async #startAuthority(): Promise<void> {
    const authority = this.own(await AcmeServer.create())
    Object.assign(process.env, authority.environment)
    await authority.start(this.lab, 1)
    this.standIns['--acme-directory letsencrypt'] = `--acme-directory ${authority.directory}`
    this.environment['CURL_CA_BUNDLE'] = authority.rootPath
  }

  async #startCluster(page: string, setting: Setting): Promise<void> {
    const { hosts: count = 1, managers = 1, prepareHost } = setting
    const { lab } = this
    const hosts = Array.from({ length: count }, (_, at) => at + 1)
    for (const host of hosts) await prepareHost?.(lab, host)
    await Promise.all(hosts.map(async host => this.boot(host)))
    await lab.importBusybox(hosts)
    if (setting.importImages !== undefined) await setting.importImages(lab, hosts)
    else if (Object.values(IMAGES).some(image => page.includes(image))) await importImages(lab, hosts, IMAGES)
    if (managers === 0) return
    await lab.form(count, managers)
    await this.saveContext('swarm', 1)
    await this.ok('docker context use swarm')
  }
}
