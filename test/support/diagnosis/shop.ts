/** A cluster with the HTTP ingress, on which `shoal up` deploys app.py, and its visitors. */
import assert from 'node:assert/strict'
import { setMaxListeners } from 'node:events'
import { readFileSync } from 'node:fs'
import { Agent, get, type IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import { resolve } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { createLinuxNetworkKernel } from '../../../agent/kernel/linux/linux-network-kernel.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import type { Diagnosis } from '../../../src/features/diagnosis/model.ts'
import { imageArchive } from '../applications/images.ts'
import { shoalOk } from '../dashboard-lab.ts'
import { labCertificate } from '../git-server.ts'
import { LabProject } from '../lab-project.ts'
import { Lab, type Output } from '../lab.ts'

const { sockets } = createLinuxNetworkKernel()
const GATE = '10.99.0.1:7443'

export interface AppOptions {
  readonly hostname?: string
  readonly replicas?: number
  readonly environment?: Readonly<Record<string, string>>
  readonly limits?: Readonly<Record<string, string>>
}

/** A Compose service that serves app.py as `NAME.test`. */
export function appService(name: string, { hostname, replicas = 1, environment, limits }: AppOptions): object {
  return {
    image: 'python:3.11-slim',
    pull_policy: 'never',
    command: 'gunicorn --bind :8000 --threads 12 --preload --chdir /app app:app',
    configs: [{ source: 'app', target: '/app/app.py' }],
    environment: { PGHOST: 'db', PGUSER: 'shop', PGPASSWORD: 'shop', ...environment },
    stop_grace_period: '20s',
    deploy: {
      replicas,
      labels: {
        'shoal.http': `${name}.test`,
        'shoal.http.port': '8000',
        'shoal.http.tls': 'off',
        'shoal.update.listen-timeout': '15m',
      },
      resources: { limits },
      update_config: { monitor: '1s' },
      ...(hostname !== undefined && { placement: { constraints: [`node.hostname==${hostname}`] } }),
    },
  }
}

/** The stack `shop`. Host 1 is the only manager. */
export class Shop implements AsyncDisposable {
  readonly lab: Lab
  readonly project: LabProject
  readonly #certificate: string
  readonly #deployments = new Mutex()
  readonly #closing = new AbortController()
  readonly #visitors: Promise<unknown>[] = []
  #deployed = ''

  private constructor(lab: Lab, certificate: string) {
    this.lab = lab
    setMaxListeners(0, this.#closing.signal)
    this.#certificate = certificate
    this.project = new LabProject(lab, 'shop')
    this.project.save(readFileSync('test/support/diagnosis/app.py', 'utf8'), 'app.py')
  }

  /** @param images the images of each host, from the first on */
  static async start(name: string, images: readonly (readonly ('python' | 'postgres' | 'redis')[])[]): Promise<Shop> {
    const lab = await Lab.up(name, 0, { idleHosts: images.length, images: false })
    try {
      const [cert, key] = labCertificate(lab.folder, ['10.99.0.1'])
      const gate = ['--dashboard', `tcp://${GATE}`, '--dashboard-cert', cert, '--dashboard-key', key]
      await Promise.all(
        images.map(async (own, at) => {
          await lab.start(at + 1, ...(at === 0 ? gate : []))
          for (const image of own) await lab.ok(at + 1, 'load', '-i', await imageArchive(image))
        }),
      )
      await lab.form(images.length, 1)
      await shoalOk(lab, 1, 'swarm', 'update', '--http-ingress', 'true')
      return new Shop(lab, cert)
    } catch (error) {
      await lab[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Deploys the file, if it has changed. @param file is called when earlier deployments have ended */
  async up(file: () => object): Promise<void> {
    await this.#deployments.run(async () => {
      const text = JSON.stringify({ ...file(), configs: { app: { file: './app.py' } } })
      if (text === this.#deployed) return
      this.project.save(text)
      await this.project.run('up --remove-orphans --yes')
      this.#deployed = text
    })
  }

  /** Asks the API as root, which costs less than a command. */
  async read<T>(path: string): Promise<T> {
    const response = await responseTo({ socketPath: this.lab.socket(1), path })
    const answer = await json(response)
    assert.equal(response.statusCode, 200, JSON.stringify(answer))
    return answer as T
  }

  async why(service: string): Promise<Diagnosis> {
    return this.read(`/shoal/services/shop_${service}/why`)
  }

  /** Runs `shoal` with a token, on a computer beside the hosts. */
  async runAs(token: string, ...words: readonly string[]): Promise<Output> {
    const variables = [`SHOAL_HOST=https://${GATE}`, `SHOAL_TOKEN=${token}`, `NODE_EXTRA_CA_CERTS=${this.#certificate}`]
    return this.lab.lab('client', 'env', '-u', 'DOCKER_HOST', ...variables, resolve('deploy/bin/shoal'), ...words)
  }

  /** Connects to the ingress of a host. */
  agent(host: number): Agent {
    const agent = new Agent()
    agent.createConnection = (): Socket =>
      new Socket({ fd: sockets.connect(`/run/netns/${this.lab.name}-lan`, `10.99.0.${host}`, 80) })
    return agent
  }

  /** Resolves when the response begins. */
  async visit(host: number, service: string, path: string, patienceMs: number): Promise<IncomingMessage> {
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(patienceMs)])
    const response = await responseTo({ agent: this.agent(host), host: `${service}.test`, path, signal })
    return response.on('error', () => undefined)
  }

  /** Starts a visit at a steady pace until disposal, whether earlier ones have ended or failed. */
  every(intervalMs: number, visit: (number: number) => Promise<unknown>): void {
    const { signal } = this.#closing
    const repeat = async (): Promise<void> => {
      for (let number = 0; !signal.aborted; number++) {
        visit(number).catch(() => undefined)
        await sleep(intervalMs, undefined, { signal }).catch(() => undefined)
      }
    }
    this.#visitors.push(repeat())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#visitors)
    await this.lab[Symbol.asyncDispose]()
  }
}

function responseTo(options: Parameters<typeof get>[1]): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => get(options, resolve).on('error', reject))
}
