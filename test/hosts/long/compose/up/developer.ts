import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { KnownMachines } from '../../../../../src/machine/known-machines.ts'
import { signalProcess } from '../../../../../src/platform/processes/process-state.ts'
import type { LabSshd } from '../../../../support/lab-sshd.ts'
import type { Lab } from '../../../../support/lab.ts'
import { eventually } from '../../../../support/until.ts'
import { SshUser } from '../../../machines/ssh-user.ts'

const SHOAL = resolve('deploy/bin/shoal')
const LIMIT_MS = 180_000

/** A web server that answers with its file `version`, and ends at once if that says "broken". */
export const DOCKERFILE = `FROM busybox
COPY version /www/index.html
EXPOSE 80
CMD ["sh", "-c", "! grep broken /www/index.html && exec httpd -f -h /www"]
`

export interface Ended {
  readonly status: number | null
  /** Standard output and error together. */
  readonly said: string
}
export interface Running {
  readonly ended: Promise<Ended>
  /** Resolves once the command has printed this. */
  saying(pattern: RegExp): Promise<void>
  /** As a terminal does: to the command and its children. */
  pressCtrlC(): void
}

/** A folder on a developer's computer, in which commands are typed. */
export class Folder {
  readonly path: string
  readonly #user: SshUser
  readonly #lan: string

  constructor(user: SshUser, lan: string, name: string, files: Readonly<Record<string, string>>) {
    this.path = join(user.home, name)
    this.#user = user
    this.#lan = lan
    this.save(files)
  }

  save(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.path, name)), { recursive: true })
      writeFileSync(join(this.path, name), text)
    }
  }

  start(...args: readonly string[]): Running {
    const child = spawn('ip', ['netns', 'exec', this.#lan, SHOAL, ...args], {
      cwd: this.path,
      env: { ...process.env, ...this.#user.environment, SHOAL_HOST: '', DOCKER_CONTEXT: '' },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
      timeout: LIMIT_MS,
    })
    let said = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (said += chunk.toString()))
    const ended = once(child, 'close').then((): Ended => ({ status: child.exitCode, said }))
    const saying = async (pattern: RegExp): Promise<void> => {
      const seen = new Promise<void>(found => {
        const check = (): void => (pattern.test(said) ? found() : undefined)
        for (const stream of [child.stdout, child.stderr]) stream.on('data', check)
        check()
      })
      await Promise.race([seen, ended])
      assert.match(said, pattern)
    }
    return { ended, saying, pressCtrlC: () => void (child.pid && process.kill(-child.pid, 'SIGINT')) }
  }

  /** Returns what the command printed, which must end with this status. */
  async shoal(status: number, ...args: readonly string[]): Promise<string> {
    const ended = await this.start(...args).ended
    assert.equal(ended.status, status, `shoal ${args.join(' ')}\n${ended.said}`)
    return ended.said
  }
}

/** Somebody with `shoal` and `ssh`, who knows the lab's cluster as the context `swarm` and has not selected it. */
export class Developer {
  readonly user: SshUser
  readonly #lab: Lab
  readonly #logins: string

  private constructor(lab: Lab) {
    this.#lab = lab
    this.user = new SshUser({ folder: lab.folder, lan: `${lab.name}-lan` }, 'developer')
    this.#logins = join(this.user.home, 'logins')
  }

  static async at(lab: Lab, sshd: LabSshd): Promise<Developer> {
    const developer = new Developer(lab)
    const { user } = developer
    user.configure(
      `  IdentityFile ${sshd.key}`,
      `  ProxyCommand sh -c 'echo $$ >>${developer.#logins}; exec busybox nc %h %p'`,
    )
    await new KnownMachines(user.environment).saveCluster({ name: 'swarm', id: 'id', url: 'ssh://root@10.99.0.1' })
    return developer
  }

  folder(name: string, files: Readonly<Record<string, string>>): Folder {
    return new Folder(this.user, `${this.#lab.name}-lan`, name, files)
  }

  /** The processes that have carried a login so far. */
  logins(): readonly number[] {
    return existsSync(this.#logins) ? readFileSync(this.#logins, 'utf8').trim().split('\n').map(Number) : []
  }

  /** Breaks the connection of the running command. */
  loseConnection(): void {
    const pid = this.logins().at(-1)
    assert(pid !== undefined)
    signalProcess(pid, 'SIGKILL')
  }

  /** Waits until a port of the first host answers with one of these texts. */
  async sees(port: number, ...texts: readonly string[]): Promise<void> {
    await eventually(`port ${port} answers ${texts.join(' or ')}`, LIMIT_MS, async () => {
      const text = await this.#lab.fetch(1, port)
      assert(texts.includes(text), text)
      return true
    })
  }
}
