import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../../src/base/errors.ts'
import type { AppRegistry } from '../../support/app-registry.ts'
import { run, type Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { HOST_NAME, stackFile } from './stack.ts'

export const HOSTS = [1, 2, 3]
const IMAGE_BYTES = 5_000_000
const BUILD_BYTES = 2_000_000
const WAIT_MS = 120_000
const FOLLOW_MS = 3_000
const CURL = ['curl', '-s', '-m', '20', '-H', `Host: ${HOST_NAME}`]

/** What happens to the cluster of the soak, with requests through each node's HTTP ingress all the time. */
export class Churn implements AsyncDisposable {
  readonly failures: string[] = []
  readonly #lab: Lab
  readonly #registry: AppRegistry
  readonly #isLight: boolean
  readonly #answers = new Map<string, number>()
  #requests: Promise<void> = Promise.resolve()
  #isEnding = false
  #round = 0

  private constructor(lab: Lab, registry: AppRegistry, isLight: boolean) {
    this.#lab = lab
    this.#registry = registry
    this.#isLight = isLight
  }

  /** Resolves when the first version is served. */
  static async start(lab: Lab, registry: AppRegistry, isLight: boolean): Promise<Churn> {
    const churn = new Churn(lab, registry, isLight)
    await churn.#shoal('swarm', 'update', '--http-ingress=true')
    await churn.#deploy(0)
    if (isLight) await churn.#enableBackups()
    churn.#requests = churn.#request()
    return churn
  }

  /** A deployment with a new image and secret, clients that follow and go away, and every second time a build. */
  async round(round: number): Promise<void> {
    this.#round = round
    await this.#attempt(`deployment ${round}`, () => this.#deploy(round))
    const follow = (...args: readonly string[]) =>
      run('deploy/bin/shoal', ['-H', `unix://${this.#lab.socket(1)}`, ...args], { timeoutMs: FOLLOW_MS })
    await Promise.all([follow('service', 'logs', '-f', '--tail', '10', 'shop_db'), follow('events')])
    if (round % 2 === 0) await this.#attempt(`build ${round / 2}`, () => this.#build())
  }

  /** Goes back further than the containers of earlier tasks reach. */
  async rollBackWithoutRegistry(): Promise<void> {
    await this.#registry.stop()
    const round = Math.max(0, this.#round - 8)
    await this.#attempt('the rollback', async () => {
      const revisions = await this.#shoal('stack', 'history', '--format', '{{.Revision}}', 'shop')
      const newest = Math.max(...revisions.split('\n').map(Number))
      await this.#shoal('stack', 'rollback', '--detach', 'shop', String(newest - (this.#round - round)))
      await this.#untilServed(round)
    })
  }

  /** @returns the number of requests by their status; 000 for no answer */
  async endRequests(): Promise<ReadonlyMap<string, number>> {
    this.#isEnding = true
    await this.#requests
    return this.#answers
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.endRequests()
  }

  async #enableBackups(): Promise<void> {
    const file = join(this.#lab.folder, 'backups.env')
    writeFileSync(file, `RESTIC_REPOSITORY=${join(this.#lab.folder, 'backups')}\nRESTIC_PASSWORD=soak\n`, {
      mode: 0o600,
    })
    await this.#shoal('backup', 'enable', '--schedule', '*/10 * * * *', file)
  }

  async #deploy(round: number): Promise<void> {
    const file = join(this.#lab.folder, 'stack.yaml')
    writeFileSync(file, stackFile(this.#isLight ? undefined : await this.#registry.publish(`v${round}`, IMAGE_BYTES)))
    writeFileSync(join(this.#lab.folder, 'key'), `v${round}\n`)
    await this.#shoal('stack', 'deploy', '-q', '--detach', '--resolve-image', 'never', '-c', file, 'shop')
    await this.#untilServed(round)
  }

  async #untilServed(round: number): Promise<void> {
    const isServed = async (): Promise<true | undefined> => {
      const { stdout } = await this.#lab.lab('client', ...CURL, 'http://10.99.0.[1-3]/?[1-6]')
      return stdout.replaceAll(/^--_curl_--.*\n/gm, '') === `v${round}\n`.repeat(18) || undefined
    }
    await eventually(`all nodes serve v${round}`, WAIT_MS, isServed, 1_000)
  }

  async #build(): Promise<void> {
    const folder = join(this.#lab.folder, 'context')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'Dockerfile'), 'FROM busybox\nCOPY blob /\nRUN md5sum /blob >/sum\n')
    writeFileSync(join(folder, 'blob'), randomBytes(BUILD_BYTES))
    await this.#shoal('build', '-q', '-t', 'app', folder)
  }

  /** Ten a second, without retries. */
  async #request(): Promise<void> {
    const flags = ['--rate', '10/s', '-w', '%{http_code}\n']
    const urls = HOSTS.flatMap(host => ['-o', '/dev/null', `http://10.99.0.${host}/?[1-10]`])
    while (!this.#isEnding) {
      const { stdout } = await this.#lab.lab('client', ...CURL, ...flags, ...urls)
      for (const status of stdout.match(/^\d{3}$/gm) ?? ['000'])
        this.#answers.set(status, (this.#answers.get(status) ?? 0) + 1)
    }
  }

  async #attempt(what: string, work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      this.failures.push(`${what}: ${messageOf(error)}`)
      process.stderr.write(`${this.failures.at(-1)}\n`)
    })
  }

  async #shoal(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.#lab.shoal(1, ...args)
    if (status !== 0) throw new Error(`shoal ${args.join(' ')}: ${stderr.trim()}`)
    return stdout.trim()
  }
}
