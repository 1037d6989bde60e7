import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { installPlugins } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'

export const WAIT_MS = 120_000
const TOOL_LIMIT_MS = 400_000

/** A user on a lab's host, with Docker 28's command line and a project folder. Tools reach nothing beyond the lab. */
export class ToolHost {
  readonly lab: Lab | Peer
  readonly folder: string
  readonly #variables: readonly string[]

  constructor(lab: Lab | Peer) {
    this.lab = lab
    this.folder = join(lab.folder, 'project')
    const [home, temporary] = [join(lab.folder, 'home'), join(lab.folder, 'tmp')]
    for (const folder of [this.folder, temporary]) mkdirSync(folder)
    installPlugins(join(home, '.docker'))
    this.#variables = [
      `DOCKER_HOST=unix://${lab.socket(1)}`,
      `HOME=${home}`,
      `TMPDIR=${temporary}`,
      `PATH=${CURRENT_DOCKER.path}`,
      'LC_ALL=C.UTF-8',
    ]
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, name)), { recursive: true })
      writeFileSync(join(this.folder, name), text)
    }
  }

  /** Runs a command in the folder. Words such as NAME=VALUE may precede it. */
  async run(...command: readonly string[]): Promise<Output> {
    const args = [this.lab.script, 'exec', '1', 'env', '-i', '-C', this.folder, ...this.#variables, ...command]
    return run('bash', args, { env: { LAB: this.lab.name }, timeoutMs: TOOL_LIMIT_MS })
  }

  /** As `run`, for a command that must succeed. @returns its trimmed standard output */
  async ok(...command: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(...command)
    assert.equal(status, 0, `${command.join(' ')}\n${stdout.slice(-4000)}${stderr.slice(-4000)}`)
    return stdout.trim()
  }
}

/** Declares a test for Shoal, and the same for dockerd 28, which shows that its expectations are Docker's. */
export function testOnBoth(
  name: string,
  labName: string,
  body: (host: ToolHost, t: TestContext) => Promise<void>,
): void {
  const skip = process.getuid?.() === 0 ? false : 'needs root'
  const engines = { Shoal: async () => Lab.up(labName, 1), dockerd: async () => Peer.up(labName) }
  for (const [engine, up] of Object.entries(engines))
    test(`${name}, on ${engine}`, { skip }, async t => {
      await unpackCurrentDocker()
      await using lab = await up()
      await body(new ToolHost(lab), t)
    })
}
