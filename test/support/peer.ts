import { spawn } from 'node:child_process'
import { existsSync, openSync, readFileSync } from 'node:fs'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CURRENT_DOCKER, dockerdPath, unpackCurrentDocker, type OLD_DOCKER } from './current-docker.ts'
import { formCluster, run, type Output } from './lab.ts'
import { eventually } from './until.ts'

const START_MS = 60_000

type Release = typeof CURRENT_DOCKER | typeof OLD_DOCKER

/** A real dockerd on hosts of deploy/lab: the oracle for what Shoal should answer. Dispose removes every trace. */
export class Peer implements AsyncDisposable {
  readonly name: string
  readonly folder: string
  readonly hosts: readonly number[]
  readonly #configFolder = mkdtempSync(join(tmpdir(), 'docker-config-'))
  readonly script = join(process.cwd(), 'deploy/lab/lab.sh')
  readonly #release: Release

  private constructor(name: string, hosts: number, release: Release) {
    this.name = name
    this.#release = release
    this.hosts = Array.from({ length: hosts }, (_, at) => at + 1)
    this.folder = `/var/lib/${name}-lab`
  }

  /**
   * Hosts with dockerd and the image busybox:latest.
   * @throws when dockerd does not answer, as without its runc and iptables (deploy/setup/install.sh peer)
   */
  static async up(name: string, hosts = 1, release: Release = CURRENT_DOCKER): Promise<Peer> {
    await unpackCurrentDocker()
    const peer = new Peer(name, hosts, release)
    try {
      await peer.lab('down')
      await peer.#must(['up', String(hosts)])
      await Promise.all(peer.hosts.map(async host => peer.start(host)))
      await peer.#importBusybox()
      return peer
    } catch (error) {
      await peer[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Hosts on which no dockerd runs yet. */
  static async idle(name: string, hosts: number): Promise<Peer> {
    await unpackCurrentDocker()
    const peer = new Peer(name, hosts, CURRENT_DOCKER)
    await peer.lab('down')
    await peer.#must(['up', String(hosts)])
    return peer
  }

  socket(host = 1): string {
    return join(this.folder, `h${host}`, 'docker.sock')
  }

  /** lab.sh for its hosts. */
  async lab(...args: readonly string[]): Promise<Output> {
    return run('bash', [this.script, ...args], { env: { LAB: this.name } })
  }

  /** The stock CLI against the real dockerd. */
  async docker(args: readonly string[], host = 1): Promise<Output> {
    return run(CURRENT_DOCKER.docker, args, {
      env: { DOCKER_HOST: `unix://${this.socket(host)}`, DOCKER_CONFIG: this.#configFolder, DOCKER_CLI_HINTS: 'false' },
    })
  }

  /** Host 1 starts a cluster; the next ones join, `managers` in all as managers. */
  async form(managers: number): Promise<void> {
    await formCluster(
      async (host, ...args) => {
        const { status, stdout, stderr } = await this.docker(args, host)
        if (status !== 0) throw new Error(`docker ${args.join(' ')} on h${host}: ${stderr}`)
        return stdout.trim()
      },
      this.hosts.length,
      managers,
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.hosts.map(async host => this.stop(host)))
    await this.lab('down')
    rmSync(this.#configFolder, { recursive: true, force: true })
  }

  /** Starts a host's dockerd and waits until it answers. */
  async start(host = 1, ...flags: readonly string[]): Promise<void> {
    const dir = join(this.folder, `h${host}`)
    const log = openSync(join(dir, 'docker.log'), 'a')
    spawn(
      'bash',
      [
        this.script,
        'exec',
        String(host),
        this.#release.dockerd,
        '--data-root',
        join(dir, 'docker-data'),
        '--exec-root',
        join(dir, 'docker-exec'),
        '--pidfile',
        join(dir, 'docker.pid'),
        '-H',
        `unix://${this.socket(host)}`,
        '--exec-opt',
        'native.cgroupdriver=cgroupfs',
        '--cgroup-parent',
        `/${this.name}-lab/h${host}`,
        ...flags,
      ],
      {
        env: { ...process.env, LAB: this.name, PATH: dockerdPath(dir, this.#release.path) },
        stdio: ['ignore', log, log],
        detached: true,
      },
    ).unref()
    await eventually('dockerd answers', START_MS, async () =>
      (await run('curl', ['-sf', '--unix-socket', this.socket(host), 'http://d/_ping'])).status === 0
        ? true
        : undefined,
    ).catch((error: unknown) => {
      throw new Error(
        `dockerd did not start: ${readFileSync(join(dir, 'docker.log'), 'utf8').split('\n').slice(-5).join('\n')}`,
        { cause: error },
      )
    })
  }

  /** Ends a host's dockerd, and with it the containers. */
  async stop(host = 1): Promise<void> {
    const path = join(this.folder, `h${host}`, 'docker.pid')
    if (!existsSync(path)) return
    const pid = Number(readFileSync(path, 'utf8'))
    const alive = (): boolean => existsSync(`/proc/${pid}`)
    if (alive()) process.kill(pid, 'SIGTERM')
    await eventually('dockerd ends', 20_000, async () => (alive() ? undefined : true)).catch(() => {
      if (alive()) process.kill(pid, 'SIGKILL')
    })
  }

  async #importBusybox(): Promise<void> {
    const tar = join(this.folder, 'busybox.tar')
    const made = await run('bash', ['deploy/examples/image.sh', tar])
    if (made.status !== 0) throw new Error(made.stderr)
    for (const host of this.hosts) {
      const imported = await this.docker(['import', '-c', 'CMD ["sh"]', tar, 'busybox:latest'], host)
      if (imported.status !== 0) throw new Error(imported.stderr)
    }
  }

  async #must(args: readonly string[]): Promise<void> {
    const output = await this.lab(...args)
    if (output.status !== 0) throw new Error(`lab ${args.join(' ')}: ${output.stderr}`)
  }
}
