import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { certificatePair } from '../../../../support/certificate-pair.ts'
import { run, type Lab, type Output } from '../../../../support/lab.ts'
import { eventually } from '../../../../support/until.ts'

export const HOST = 'shoal.example.test'
export const ORIGIN = `https://${HOST}`
export const SHOAL = resolve('deploy/bin/shoal')
type Variables = Readonly<Record<string, string>>

/** A CI job beside a lab's hosts, which reaches the cluster only through the dashboard's name at the ingress. */
export class Job {
  readonly caPath: string
  readonly #lab: Lab
  readonly #hostsPath: string

  private constructor(lab: Lab) {
    this.#lab = lab
    this.caPath = join(lab.folder, 'dashboard.pem')
    this.#hostsPath = join(lab.folder, 'hosts')
  }

  /** @param host the node that the name points at */
  static async at(lab: Lab, host: number): Promise<Job> {
    const job = new Job(lab)
    writeFileSync(job.caPath, certificatePair(HOST))
    writeFileSync(job.#hostsPath, `10.99.0.${host} ${HOST}\n`)
    await lab.ok(1, 'secret', 'create', 'dashboard', job.caPath)
    const flags = ['--http-ingress', 'true', '--dashboard', HOST, '--dashboard-secret', 'dashboard']
    assert.equal((await lab.shoal(1, 'swarm', 'update', ...flags)).status, 0)
    await eventually('the dashboard answers', 60_000, () => job.run(0, ['curl', '-fs', '--cacert', job.caPath, ORIGIN]))
    return job
  }

  /** Returns what the program printed, which must end with this status. */
  async run(status: number, words: readonly string[], variables: Variables = {}, folder = '/'): Promise<string> {
    const { stdout, stderr, ...ended } = await this.#spawn(words, variables, folder)
    assert.equal(ended.status, status, `${words.join(' ')}\n${stdout}${stderr}`)
    return stdout + stderr
  }

  /** Runs a program that may fail. */
  async attempt(
    words: readonly string[],
    variables: Variables = {},
    folder = '/',
  ): Promise<{ readonly isOk: boolean; readonly output: string }> {
    const { status, stdout, stderr } = await this.#spawn(words, variables, folder)
    return { isOk: status === 0, output: stdout + stderr }
  }

  async #spawn(words: readonly string[], variables: Variables, folder: string): Promise<Output> {
    const script = 'mount --bind "$0" /etc/hosts && cd "$1" && shift && exec "$@"'
    const env = {
      ...{ SHOAL_HOST: ORIGIN, NODE_EXTRA_CA_CERTS: this.caPath, DOCKER_CONFIG: join(this.#lab.folder, 'config') },
      ...variables,
    }
    const inside = ['netns', 'exec', `${this.#lab.name}-lan`, 'sh', '-c', script, this.#hostsPath, folder]
    return run('ip', [...inside, ...words], { env })
  }
}
