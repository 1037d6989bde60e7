/** The hosts on which projects live: dockerd with Compose, or a cluster of some version of Shoal. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, extname, join, resolve } from 'node:path'
import Dockerode from 'dockerode'
import { sha256Hex } from '../../../src/system/sha256.ts'
import { startBuild } from '../../hosts/upgrade/released-build.ts'
import { installPlugins } from '../current-clients.ts'
import { CURRENT_DOCKER } from '../current-docker.ts'
import { Lab, run, type Output } from '../lab.ts'
import { Peer } from '../peer.ts'
import { eventually } from '../until.ts'
import { runIn, type Project } from './project.ts'
import { BASE_IMAGE, HOST_PATHS, kindOf, movedPath, PROGRAMS, STAND_INS_FILE, type Image } from './stand-ins.ts'

/** A program of the first host, outside all containers, answers here. */
export const SERVER_PORT = 6999
const READY_MS = 120_000
const POWERS = ['privileged', 'devices', 'host-namespaces', 'system-paths']
const BASE = ['ENV PATH=/usr/local/bin:/usr/bin:/bin', `ENTRYPOINT ["${PROGRAMS}/run"]`]

export abstract class Platform implements AsyncDisposable {
  readonly hosts: readonly number[]
  readonly engines: readonly Dockerode[]
  protected readonly lab: Lab | Peer
  readonly #images = new Map<string, Promise<string>>()

  protected constructor(lab: Lab | Peer, hosts: number) {
    this.lab = lab
    this.hosts = Array.from({ length: hosts }, (_, at) => at + 1)
    this.engines = this.hosts.map(host => new Dockerode({ socketPath: lab.socket(host) }))
  }

  /** Deploys as a user would. @param hasNewCode whether a Dockerfile has changed since the last time */
  abstract up(project: Project, hasNewCode: boolean): Promise<Output>
  abstract down(project: Project): Promise<Output>
  protected abstract startDaemon(host: number): Promise<void>
  protected abstract ready(): Promise<void>
  protected abstract readonly networkFlags: readonly string[]

  /** This platform's copy of the project. */
  rootOf({ name }: Project): string {
    return join(this.lab.folder, 'projects', name)
  }

  /** Copies the projects here, and creates what their files take for granted. */
  async receive(projects: readonly Project[]): Promise<void> {
    await this.#packStandIn(projects)
    await this.provide({ name: BASE_IMAGE, changes: [] })
    for (const project of projects) {
      cpSync(project.root, this.rootOf(project), { recursive: true, verbatimSymlinks: true })
      const { networks = {}, volumes = {} } = project.model
      for (const { name, external } of Object.values(networks))
        if (external === true) await this.docker(1, 'network', 'create', ...this.networkFlags, name)
      for (const { name, external } of Object.values(volumes))
        if (external === true) await this.docker(1, 'volume', 'create', name)
      this.#createHostPaths(project)
    }
  }

  /** Gives each host the image. */
  async provide({ name, changes }: Image): Promise<void> {
    await this.#once(name, async () => {
      const imported = await this.#once(JSON.stringify(changes), async () => this.#import(changes))
      const [repo = '', tag = 'latest'] = name.split(':')
      await Promise.all(
        this.engines.map(async (engine): Promise<unknown> => engine.getImage(imported).tag({ repo, tag })),
      )
      return name
    })
  }

  /** A power failure of all hosts. */
  async reboot(): Promise<void> {
    await Promise.all(this.hosts.map(async host => this.#must('reboot', String(host))))
    await this.boot()
    await this.ready()
  }

  async onHost(host: number, script: string): Promise<string> {
    return this.#must('exec', String(host), 'sh', '-c', script)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A daemon would stop each container in good order first.
    await Promise.all(this.hosts.map(async host => this.lab.lab('kill', String(host))))
    await this.lab.lab('down')
    await this.lab[Symbol.asyncDispose]()
  }

  /** The lab's hosts share the machine's files. These mounts give each what a real host has for itself. */
  protected async boot(): Promise<void> {
    const projects = join(this.lab.folder, 'projects')
    const www = join(this.lab.folder, 'www')
    await Promise.all(
      this.hosts.map(async host => {
        const paths = this.#pathsOf(host)
        const steps = [
          `mkdir -p ${paths} ${projects} ${www} && mount --bind ${paths} ${HOST_PATHS}`,
          `mount -t tmpfs run /run && mount -t tmpfs shm /dev/shm && ln -s ${this.lab.socket(host)} /run/docker.sock`,
          ...(this.hosts.length > 1 ? [`mount -t tmpfs hidden ${projects}`] : []),
          ...(host === 1 ? [`echo server >${www}/who && busybox httpd -p ${SERVER_PORT} -h ${www}`] : []),
        ]
        await this.onHost(host, steps.join(' && '))
        await this.startDaemon(host)
      }),
    )
  }

  protected async runFor(project: Project, command: readonly string[]): Promise<Output> {
    const root = this.rootOf(project)
    return runIn(join(root, project.folder), command, {
      ...project.variables,
      COMPOSE_FILE: [...project.files, STAND_INS_FILE].join(':'),
      HOME: root,
      DOCKER_HOST: `unix://${this.lab.socket(1)}`,
      DOCKER_CONFIG: join(this.lab.folder, 'config'),
    })
  }

  protected async docker(host: number, ...args: readonly string[]): Promise<string> {
    const output = await run(CURRENT_DOCKER.docker, ['-H', `unix://${this.lab.socket(host)}`, ...args])
    if (output.status !== 0) throw new Error(`docker ${args.join(' ')}: ${output.stderr}`)
    return output.stdout
  }

  #pathsOf(host: number): string {
    return join(this.lab.folder, `h${host}`, 'paths')
  }

  /** A path that is only read has a file on every host. The engine creates those that are written. */
  #createHostPaths(project: Project): void {
    const mounts = Object.values(project.model.services).flatMap(({ volumes = [] }) => volumes)
    const paths = mounts.filter(mount => kindOf(project, mount) === 'host')
    const written = paths.filter(mount => mount.read_only !== true).map(({ source }) => source)
    for (const { source = '' } of paths.filter(mount => !written.includes(mount.source)))
      for (const host of this.hosts) {
        const path = movedPath(project, source).replace(HOST_PATHS, this.#pathsOf(host))
        const file = extname(path) === '' ? join(path, 'file') : path
        mkdirSync(dirname(file), { recursive: true })
        writeFileSync(file, 'of the host\n')
      }
  }

  /** Busybox, the stand-in's scripts, and the users and groups that the projects name. */
  async #packStandIn(projects: readonly Project[]): Promise<void> {
    const services = projects.flatMap(({ model }) => Object.values(model.services))
    const named = services.flatMap(({ user = '', group_add: groups = [] }) => [...user.split(':'), ...groups])
    const names = ['root', ...new Set(named.filter(name => /^\D/.test(name) && name !== 'root'))]
    const idOf = (at: number): number => (at === 0 ? 0 : 900 + at)
    const files = join(this.lab.folder, 'stand-in')
    cpSync(resolve('test/support/comparison/stand-in'), join(files, PROGRAMS), { recursive: true })
    for (const folder of ['etc', 'run', 'var/run', 'var/cache']) mkdirSync(join(files, folder), { recursive: true })
    const users = names.map((name, at) => `${name}:x:${idOf(at)}:${idOf(at)}::/root:/bin/sh\n`)
    writeFileSync(join(files, 'etc/passwd'), users.join(''))
    writeFileSync(join(files, 'etc/group'), names.map((name, at) => `${name}:x:${idOf(at)}:\n`).join(''))
    const busybox = 'bash deploy/examples/image.sh "$0.tar" && tar -C "$0" --skip-old-files -xf "$0.tar"'
    const script = `${busybox} && tar -C "$0" -cf "$0.tar" .`
    const { status, stderr } = await run('sh', ['-c', script, files])
    if (status !== 0) throw new Error(stderr)
  }

  async #import(changes: readonly string[]): Promise<string> {
    const name = `imported:${sha256Hex(changes.join())}`
    const flags = [...BASE, ...changes].flatMap(line => ['--change', line])
    const tar = join(this.lab.folder, 'stand-in.tar')
    await Promise.all(this.hosts.map(async host => this.docker(host, 'import', ...flags, tar, name)))
    return name
  }

  async #once(key: string, make: () => Promise<string>): Promise<string> {
    const made = this.#images.get(key) ?? Promise.resolve().then(make)
    this.#images.set(key, made)
    return made
  }

  async #must(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.lab.lab(...args)
    if (status !== 0) throw new Error(`lab ${args.join(' ')}: ${stderr}`)
    return stdout
  }
}

export class ComposeHost extends Platform {
  protected readonly networkFlags = []
  readonly #peer: Peer

  private constructor(peer: Peer) {
    super(peer, 1)
    this.#peer = peer
  }

  static async create(name: string): Promise<ComposeHost> {
    const platform = new ComposeHost(await Peer.idle(name, 1))
    installPlugins(join(platform.lab.folder, 'config'))
    return started(platform, platform.boot())
  }

  async up(project: Project, hasNewCode: boolean): Promise<Output> {
    // With `up --build`, Compose leaves a service on the old image that spells the name of a built one differently.
    const hasBuild = Object.values(project.model.services).some(({ build }) => build !== undefined)
    const built = hasNewCode && hasBuild ? await this.runFor(project, [CURRENT_DOCKER.compose, 'build']) : undefined
    return built?.status ? built : this.runFor(project, [CURRENT_DOCKER.compose, 'up', '--detach'])
  }

  async down(project: Project): Promise<Output> {
    return this.runFor(project, [CURRENT_DOCKER.compose, 'down'])
  }

  protected async startDaemon(): Promise<void> {
    for (const name of ['docker-exec', 'docker.pid', 'docker.sock'])
      rmSync(join(this.lab.folder, 'h1', name), { recursive: true, force: true })
    // Docker's own pools have only 31 networks.
    await this.#peer.start(1, '--default-address-pool', 'base=172.24.0.0/14,size=24')
  }

  protected async ready(): Promise<void> {
    await this.docker(1, 'info')
  }
}

export class ShoalHosts extends Platform {
  protected readonly networkFlags = ['--driver', 'overlay', '--attachable']
  readonly #hosts: Lab
  #build: string

  private constructor(lab: Lab, hosts: number, build: string) {
    super(lab, hosts)
    this.#hosts = lab
    this.#build = build
  }

  /** @param build a checkout with its bundles */
  static async create(name: string, hosts: number, build: string): Promise<ShoalHosts> {
    const platform = new ShoalHosts(await Lab.up(name, 0, { idleHosts: hosts, images: false }), hosts, build)
    return started(platform, platform.#form())
  }

  async up(project: Project): Promise<Output> {
    const { command = 'up', client } = project.model['x-life'] ?? {}
    const host = readFileSync(join(this.lab.folder, 'h1/host.pid'), 'utf8').trim()
    const isOnHost = client === 'host' && this.hosts.length === 1
    const entering = isOnHost ? ['nsenter', '--target', host, '--mount', '--uts', '--net', '--wd=.'] : []
    return this.runFor(project, [...entering, this.#program, ...command.split(' '), '--yes', '--quiet'])
  }

  async down(project: Project): Promise<Output> {
    return this.runFor(project, [this.#program, 'compose', 'down'])
  }

  /** Restarts the daemons with another build, while the containers go on. */
  async upgrade(build: string): Promise<void> {
    this.#build = build
    for (const host of this.hosts.toReversed()) {
      await this.lab.lab('stop', String(host))
      await this.startDaemon(host)
      await this.ready()
    }
  }

  protected async startDaemon(host: number): Promise<void> {
    await startBuild(this.#hosts, this.#build, host)
  }

  protected async ready(): Promise<void> {
    await eventually('all nodes are ready', READY_MS, async () => {
      const states = await this.docker(1, 'node', 'ls', '--format', '{{.Status}}')
      return states === 'Ready\n'.repeat(this.hosts.length) || undefined
    })
  }

  get #program(): string {
    return join(this.#build, 'deploy/bin/shoal')
  }

  async #form(): Promise<void> {
    await this.boot()
    await this.#hosts.form(this.hosts.length, 1)
    const allowed = POWERS.flatMap(power => ['--allow', power])
    const { status, stderr } = await run(this.#program, [
      '-H',
      `unix://${this.lab.socket(1)}`,
      'swarm',
      'update',
      ...allowed,
    ])
    if (status !== 0) throw new Error(stderr)
    await this.ready()
  }
}

async function started<T extends Platform>(platform: T, starting: Promise<void>): Promise<T> {
  try {
    await starting
    return platform
  } catch (error) {
    await platform[Symbol.asyncDispose]()
    throw error
  }
}
