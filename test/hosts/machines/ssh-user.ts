import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run, type Output } from '../../support/lab.ts'
import { succeeded, TEST_MS, type Machines } from './machines.ts'

const SHOAL = join(process.cwd(), 'deploy/bin/shoal')
/** The key that root of every machine accepts. */
export const LAB_KEY = join(process.env['SHOAL_MACHINES'] ?? '/var/cache/shoal-machines', 'key')

/** A person at a computer on the machines' network, with a home folder and an SSH configuration of their own. */
export class SshUser {
  readonly home: string
  /** Tests may add to it, such as SSH_AUTH_SOCK. */
  readonly environment: Record<string, string>
  readonly #lan: string

  constructor(machines: Pick<Machines, 'folder' | 'lan'>, name: string) {
    this.home = join(machines.folder, `home-${name}`)
    this.#lan = machines.lan
    for (const folder of ['bin', '.ssh', 'tmp']) mkdirSync(join(this.home, folder), { recursive: true })
    // OpenSSH finds its configuration by the password file, not by HOME.
    for (const program of ['ssh', 'scp'])
      writeFileSync(join(this.home, 'bin', program), `#!/bin/sh\nexec /usr/bin/${program} -F ${this.#config} "$@"\n`, {
        mode: 0o755,
      })
    const known = [`UserKnownHostsFile ${this.knownHosts}`, 'StrictHostKeyChecking accept-new', 'BatchMode yes']
    writeFileSync(this.#config, [...known, 'Match user root', `  IdentityFile ${LAB_KEY}`, ''].join('\n'))
    this.environment = {
      HOME: this.home,
      TMPDIR: join(this.home, 'tmp'),
      PATH: `${join(this.home, 'bin')}:${process.env['PATH'] ?? ''}`,
      DOCKER_CONFIG: join(this.home, '.docker'),
      DOCKER_HOST: '',
      DOCKER_CLI_HINTS: 'false',
    }
  }

  get knownHosts(): string {
    return join(this.home, '.ssh/known_hosts')
  }
  get #config(): string {
    return join(this.home, '.ssh/config')
  }

  /** Adds lines to the SSH configuration. */
  configure(...lines: readonly string[]): void {
    appendFileSync(this.#config, `${lines.join('\n')}\n`)
  }

  /**
   * Installs the command line as `shoal` in this person's PATH, and returns what that printed. The machines' network
   * does not reach npm's registry, so it also fills npm's cache for the build of a package.
   */
  async installCli(): Promise<string> {
    const script = `npm run install:cli -- --prefix "$HOME"
      node "$HOME/lib/node_modules/shoal-cli/source/deploy/package/download.mjs" amd64 "$TMPDIR/downloads"`
    return succeeded(run('sh', ['-ec', script], { env: this.environment, timeoutMs: TEST_MS }))
  }

  async run(command: readonly string[], input = ''): Promise<Output> {
    return run('ip', ['netns', 'exec', this.#lan, ...command], { env: this.environment, timeoutMs: TEST_MS, input })
  }
  async shoal(...args: readonly string[]): Promise<Output> {
    return this.run([SHOAL, ...args])
  }
  /** Returns what `shoal` printed. @throws when it fails */
  async ok(...args: readonly string[]): Promise<string> {
    return succeeded(this.shoal(...args))
  }
  /** The stock CLI. @throws when it fails */
  async docker(...args: readonly string[]): Promise<string> {
    return succeeded(this.run(['docker', ...args]))
  }

  /**
   * Runs `shoal`, and kills it with SIGKILL once its output matches and `when` has resolved.
   * @throws if it ends before that
   */
  async killAt(pattern: RegExp, args: readonly string[], when?: () => Promise<unknown>): Promise<void> {
    const { signal, output } = await this.#stopAt(pattern, args, when, pid => process.kill(pid, 'SIGKILL'))
    if (signal !== 'SIGKILL') throw new Error(`shoal ended before ${String(pattern)}:\n${output}`)
  }

  /** Like ctrl-C on a terminal, which signals ssh too. Returns the output. @throws unless the exit status is 130 */
  async interruptAt(pattern: RegExp, args: readonly string[], when?: () => Promise<unknown>): Promise<string> {
    const { status, output } = await this.#stopAt(pattern, args, when, pid => process.kill(-pid, 'SIGINT'))
    if (status !== 130) throw new Error(`shoal ended with status ${status}:\n${output}`)
    return output
  }

  async #stopAt(
    pattern: RegExp,
    args: readonly string[],
    when: (() => Promise<unknown>) | undefined,
    stop: (pid: number) => void,
  ): Promise<{ readonly status: number | null; readonly signal: string | null; readonly output: string }> {
    const env = { ...process.env, ...this.environment }
    const child = spawn('ip', ['netns', 'exec', this.#lan, SHOAL, ...args], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    })
    const ended = once(child, 'exit')
    let output = ''
    const matched = new Promise<void>(resolve => {
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (chunk: Buffer) => {
          if (pattern.test((output += chunk.toString()))) resolve()
        })
    })
    try {
      await Promise.race([matched.then(when), ended])
    } finally {
      if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) stop(child.pid)
    }
    const [status, signal] = (await ended) as [number | null, string | null]
    return { status, signal, output }
  }
}
