/** The host on which the starts run: dockerd with Compose, or one manager of some version of Shoal. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import Dockerode from 'dockerode'
import { startBuild } from '../../hosts/upgrade/released-build.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../current-docker.ts'
import { Lab, run, type Output } from '../lab.ts'
import { Peer } from '../peer.ts'
import { HEALTH_TEST } from './starts.ts'

const ADDRESS = '10.99.0.1'
const COMMAND = 'CMD ["sh", "-c", "eval \\"$PROGRAM\\""]'
/** The Dockerfile lines of each image. */
const IMAGES = {
  plain: [COMMAND],
  web: [COMMAND, `HEALTHCHECK --interval=5s --retries=3 CMD ${HEALTH_TEST}`],
  postgres: ['ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]', 'EXPOSE 8000'],
}
/** Busybox, the programs of this folder, and a file as large as an interpreter with its libraries. */
const PACK = `mkdir "$0" && bash deploy/examples/image.sh "$0.tar" && tar -C "$0" -xf "$0.tar" &&
  cp test/support/starts/image/* "$0/bin" && cc -static -o "$0/bin/receive" test/support/starts/receive.c &&
  head -c 24M /dev/zero >"$0/runtime" && tar -C "$0" -cf "$0.tar" .`

/** A port of the host, and the host name to ask for. */
export interface Site {
  readonly port: number
  readonly hostName: string
}

export class Host implements AsyncDisposable {
  readonly engine: Dockerode
  readonly #lab: Lab | Peer
  readonly #build: string | undefined

  private constructor(lab: Lab | Peer, build: string | undefined) {
    this.#lab = lab
    this.#build = build
    this.engine = new Dockerode({ socketPath: lab.socket(1) })
  }

  /** @param build a checkout of Shoal, or undefined for Compose */
  static async start(name: string, build: string | undefined): Promise<Host> {
    await unpackCurrentDocker()
    const lab = build === undefined ? await Peer.idle(name, 1) : await Lab.up(name, 0, { idleHosts: 1, images: false })
    const host = new Host(lab, build)
    try {
      await host.#startDaemon()
      await host.#importImages()
      return host
    } catch (error) {
      await host[Symbol.asyncDispose]()
      throw error
    }
  }

  get isShoal(): boolean {
    return this.#build !== undefined
  }

  get folder(): string {
    return this.#lab.folder
  }

  /** Runs `shoal` or `docker compose`, and kills it after the timeout. */
  async command(args: readonly string[], timeoutMs = 90_000): Promise<Output> {
    const program = this.#build === undefined ? CURRENT_DOCKER.compose : join(this.#build, 'deploy/bin/shoal')
    return run(program, args, { env: this.#variables, timeoutMs })
  }

  async docker(...args: readonly string[]): Promise<Output> {
    return run(CURRENT_DOCKER.docker, args, { env: this.#variables })
  }

  /** @returns the body and the status, such as `new 200` */
  async get(site: Site): Promise<string> {
    return (await this.#lab.lab('client', ...curl(site, ''), '-w', ' %{http_code}')).stdout
  }

  /** Sends five requests a second until it is disposed of. */
  visit(site: Site): Disposable {
    const words = [this.#lab.script, 'client', ...curl(site, '?[1-100000]'), '--rate', '5/s']
    const child = spawn('bash', words, { env: { ...process.env, LAB: this.#lab.name }, stdio: 'ignore' })
    return { [Symbol.dispose]: () => void child.kill() }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A daemon would stop each container in good order first.
    await this.#lab.lab('kill', '1')
    await this.#lab.lab('down')
    await this.#lab[Symbol.asyncDispose]()
  }

  get #variables(): Readonly<Record<string, string>> {
    const { folder } = this
    return { HOME: folder, DOCKER_CONFIG: join(folder, 'config'), DOCKER_HOST: `unix://${this.#lab.socket(1)}` }
  }

  async #startDaemon(): Promise<void> {
    const lab = this.#lab
    // Docker's own pools have only 31 networks.
    if (lab instanceof Peer) return lab.start(1, '--default-address-pool', 'base=172.24.0.0/14,size=24')
    await startBuild(lab, this.#build ?? '', 1)
    await lab.form(1, 1)
    succeeded(await this.command(['swarm', 'update', '--http-ingress', 'true']))
  }

  async #importImages(): Promise<void> {
    const root = join(this.folder, 'image')
    succeeded(await run('sh', ['-c', PACK, root]))
    for (const [name, lines] of Object.entries(IMAGES)) {
      const changes = ['ENV PATH=/bin', ...lines].flatMap(line => ['--change', line])
      succeeded(await this.docker('import', ...changes, `${root}.tar`, `starts/${name}`))
    }
  }
}

function curl({ port, hostName }: Site, query: string): readonly string[] {
  return ['curl', '-s', '--max-time', '2', '-H', `Host: ${hostName}`, `http://${ADDRESS}:${port}/${query}`]
}

function succeeded({ status, stderr }: Output): void {
  assert.equal(status, 0, stderr)
}
