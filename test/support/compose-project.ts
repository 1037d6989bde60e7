import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { basename, join } from 'node:path'
import { CURRENT_DOCKER } from './current-docker.ts'
import { run, type Lab } from './lab.ts'

/** A copy of a project's folder, with today's Compose on a lab's first host. */
export class ComposeProject {
  readonly folder: string
  readonly #environment: Readonly<Record<string, string>>

  constructor(lab: Lab, source: string) {
    this.folder = join(lab.folder, basename(source))
    cpSync(source, this.folder, { recursive: true })
    // A user's home has one lock for all projects of one name that are watched.
    this.#environment = { DOCKER_HOST: `unix://${lab.socket(1)}`, HOME: lab.folder }
  }

  #args(args: readonly string[]): readonly string[] {
    return ['--project-directory', this.folder, ...args]
  }

  /** Runs a command, which has to succeed. Returns trimmed standard output. */
  async ok(...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await run(CURRENT_DOCKER.compose, this.#args(args), {
      env: this.#environment,
    })
    assert.equal(status, 0, `compose ${args.join(' ')}: ${stderr}`)
    return stdout.trim()
  }

  /** Runs a command that goes on until it is interrupted. `output` fails when it has ended by itself. */
  async during(args: readonly string[], work: (output: () => string) => Promise<void>): Promise<void> {
    const child = spawn(CURRENT_DOCKER.compose, this.#args(args), {
      env: { ...process.env, ...this.#environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const closed = once(child, 'close')
    let text = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => (text += String(chunk)))
    try {
      await work(() => {
        assert.equal(child.exitCode, null, `compose ${args.join(' ')} ended: ${text}`)
        return text
      })
    } finally {
      child.kill('SIGINT')
      await closed
    }
  }
}
