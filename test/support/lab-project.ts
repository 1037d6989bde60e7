import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { run, type Lab } from './lab.ts'

/** A service that only stays alive. */
export const SLEEPER = { image: 'busybox', pull_policy: 'never', init: true, command: 'sleep 900' }

/** A Compose project's folder, in which `shoal` or another client is run against a lab. */
export class LabProject {
  readonly folder: string
  /** The host that commands go to. */
  host = 1
  program = resolve('deploy/bin/shoal')
  timeoutMs = 300_000
  readonly #lab: Pick<Lab, 'folder' | 'socket'>

  constructor(lab: Pick<Lab, 'folder' | 'socket'>, name: string) {
    this.#lab = lab
    this.folder = join(lab.folder, 'projects', name)
    mkdirSync(this.folder, { recursive: true })
  }

  save(content: object | string, file = 'compose.yaml'): void {
    writeFileSync(join(this.folder, file), typeof content === 'string' ? content : JSON.stringify(content))
  }

  /** Runs the program with these shell words, and checks its exit status. @returns all that it printed */
  async run(words: string, expected = 0, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const env = { DOCKER_HOST: `unix://${this.#lab.socket(this.host)}`, ...variables }
    const script = `cd "$0" && exec "$1" ${words} </dev/null 2>&1`
    const { status, stdout } = await run('sh', ['-c', script, this.folder, this.program], {
      env,
      timeoutMs: this.timeoutMs,
    })
    assert.equal(status, expected, `${words}\n${stdout}`)
    return stdout.trim()
  }
}
