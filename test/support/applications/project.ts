import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../lab.ts'
import { eventually } from '../until.ts'
import { PASSWORD, type Edit, type Example } from './examples.ts'
import type { Platform } from './platforms.ts'
import { Site } from './site.ts'
import { Traffic, type Pace } from './traffic.ts'

export interface Container {
  readonly host: number
  readonly id: string
}

export interface Ended {
  readonly status: number
  /** Standard output, then standard error. */
  readonly said: string
}

const COMMAND_MS = 300_000
const WAIT_MS = 120_000
const POLL_MS = 500
const LIGHT_TRAFFIC: Pace = { perSecond: 4, waitingMax: 2 }

/** A copy of an example's folder, and the stack that it becomes. It remembers which writes were acknowledged. */
export class Project {
  readonly platform: Platform
  readonly example: Example
  readonly name: string
  /** Under Shoal through the HTTP ingress, under Compose through the published port. */
  readonly site: Site
  readonly acknowledged: string[] = []
  readonly #folder: string
  readonly #renamed = new Map<string, string>()

  constructor(platform: Platform, example: Example, name = example.name, port = 8080) {
    this.platform = platform
    this.example = example
    this.name = name
    this.site = new Site(platform.lab.name, `${name}.test`, platform.isShoal ? 80 : port)
    this.#folder = join(platform.lab.folder, name)
    cpSync(join('deploy/examples', example.name), this.#folder, { recursive: true })
    this.save({ '.env': `PASSWORD=${PASSWORD}\nPORT=${port}\n` })
    // Only Compose needs a fixed host name.
    if (platform.isShoal) this.save({ 'compose.yaml': this.#read('compose.yaml').replace(/^ +hostname:.*\n/m, '') })
  }

  save(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.#folder, name), text)
  }

  edit(...[file, from, to]: Edit): void {
    const text = this.#read(file).replace(from, to)
    assert.notEqual(text, this.#read(file), `${file} lacks ${String(from)}`)
    this.save({ [file]: text })
  }

  /** Adds to the Compose file until the result is disposed. */
  override(content: object): Disposable {
    const file = 'compose.override.yaml'
    this.save({ [file]: JSON.stringify(content) })
    return { [Symbol.dispose]: () => rmSync(join(this.#folder, file)) }
  }

  /** Renames a service in the file. The other methods still take the example's name for it. */
  rename(service: string, name: string): void {
    this.edit('compose.yaml', new RegExp(`\\b${this.nameOf(service)}\\b`, 'g'), name)
    this.#renamed.set(service, name)
  }

  nameOf(service: string): string {
    return this.#renamed.get(service) ?? service
  }

  /** The flags of `up` that give the site its domain. */
  hostFlags(): readonly string[] {
    return this.platform.isShoal ? ['--host', `${this.nameOf('web')}=${this.name}.test`] : []
  }

  /** Runs `shoal` or `docker` in the folder, on a computer beside the hosts. */
  async run(...args: readonly string[]): Promise<Ended> {
    const { status, stdout, stderr } = await run('ip', this.#command(args), { timeoutMs: COMMAND_MS })
    if (process.env['DRAFT']) console.log(`$ ${args.join(' ')}\n${stdout}${stderr}`)
    return { status, said: stdout + stderr }
  }

  /** Starts a command that the caller kills. */
  start(...args: readonly string[]): ChildProcess {
    return spawn('ip', this.#command(args), { stdio: 'ignore', timeout: COMMAND_MS })
  }

  /** Returns what the command printed, which has to succeed. */
  async ok(...args: readonly string[]): Promise<string> {
    const { status, said } = await this.run(...args)
    assert.equal(status, 0, `${args.join(' ')}\n${said}`)
    return said
  }

  async up(...flags: readonly string[]): Promise<string> {
    return this.ok(...(this.platform.isShoal ? ['up'] : ['compose', 'up', '--build', '--detach']), ...flags)
  }

  /** Sets up the deployed application. */
  async install(): Promise<void> {
    // Compose returns before the site answers.
    const visit = async (): Promise<unknown> => this.site.get(this.example.firstPage ?? '/')
    await (this.platform.isShoal ? visit() : this.waitFor('the site answers', visit))
    await this.example.install?.(this.site)
  }

  /** The running containers of a service that match these filters of `docker ps`. */
  async containers(service: string, ...filters: readonly string[]): Promise<readonly Container[]> {
    const labels = this.platform.labelsOf(this.name, this.nameOf(service)).map(label => `label=${label}`)
    const flags = [...labels, ...filters].flatMap(filter => ['--filter', filter])
    const found: Container[] = []
    for (const host of this.platform.workers) {
      const ids = await this.platform.docker(host, 'ps', '-q', ...flags)
      found.push(...(ids.match(/\S+/g) ?? []).map(id => ({ host, id })))
    }
    return found
  }

  /** Waits for a healthy container of the service. */
  async container(service: string): Promise<Container> {
    const healthy = async (): Promise<Container | undefined> => (await this.containers(service, 'health=healthy'))[0]
    return eventually(`${service} is healthy`, WAIT_MS, healthy, POLL_MS)
  }

  async exec(service: string, script: string): Promise<string> {
    const { host, id } = await this.container(service)
    return this.platform.docker(host, 'exec', id, 'sh', '-c', script)
  }

  /** Writes are acknowledged before `action` begins, and again after it has ended. */
  async underTraffic(action: (traffic: Traffic) => Promise<unknown>, pace = LIGHT_TRAFFIC): Promise<Traffic> {
    const traffic = new Traffic(async text => this.example.write(this.site, text), pace)
    try {
      await traffic.progress()
      await action(traffic)
      await traffic.progress()
      return traffic
    } finally {
      await traffic[Symbol.asyncDispose]()
      this.acknowledged.push(...traffic.acknowledged)
    }
  }

  /** Asserts that every acknowledged write is there, and that each database passes its own check. */
  async verify(): Promise<void> {
    // A worker may still be catching up. Nothing is written twice, so waiting hides no loss.
    await this.waitFor('every acknowledged write is there', async () => {
      const stored = new Set(await this.example.read(this.site))
      const lost = this.acknowledged.filter(text => !stored.has(text))
      assert(lost.length === 0, `${lost.length} of ${this.acknowledged.length} are missing`)
    })
    await this.checkDatabases()
  }

  async checkDatabases(): Promise<void> {
    for (const [service, check] of Object.entries(this.example.checks)) await this.exec(service, check)
  }

  /** Repeats `attempt` until it does not throw. */
  async waitFor(what: string, attempt: () => Promise<unknown>): Promise<void> {
    await eventually(what, WAIT_MS, async () => attempt().then(() => true), POLL_MS)
  }

  #command(args: readonly string[]): readonly string[] {
    const { lab, program } = this.platform
    const settings = [`PATH=${process.env['PATH']}`, `HOME=${lab.folder}`, `DOCKER_HOST=unix://${lab.socket(1)}`]
    return ['netns', 'exec', `${lab.name}-lan`, 'env', '-iC', this.#folder, ...settings, program, ...args]
  }

  #read(file: string): string {
    return readFileSync(join(this.#folder, file), 'utf8')
  }
}
