import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Lab } from './lab.ts'
import { eventually } from './until.ts'

export const GIT_ADDRESS = '10.99.0.254'
const HTTPS_PORT = 8443
const SSHD = 'mount -t tmpfs run /run && mkdir /run/sshd && exec /usr/sbin/sshd -D -f "$0"'
const GIT_ENVIRONMENT = {
  ...process.env,
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_AUTHOR_NAME: 'test',
  GIT_AUTHOR_EMAIL: 'test@example.com',
  GIT_COMMITTER_NAME: 'test',
  GIT_COMMITTER_EMAIL: 'test@example.com',
}

/** By path: a text, a symbolic link, or null to remove it. */
export type Changes = Readonly<Record<string, string | { readonly link: string } | null>>

/** A certificate for addresses of the lab, which is its own authority. @returns the paths of it and of its key */
export function labCertificate(folder: string, addresses: readonly string[]): readonly [string, string] {
  const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')]
  const names = `subjectAltName=${addresses.map(address => `IP:${address}`).join(',')}`
  const request = 'req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=lab'.split(' ')
  execFileSync('openssl', [...request, '-addext', names, '-keyout', key, '-out', cert], { stdio: 'ignore' })
  return [cert, key]
}

/** git behind OpenSSH and behind HTTPS, beside the hosts of a lab. */
export class GitServer implements AsyncDisposable {
  readonly folder: string
  /** Of the user `deploy`, with what shells and formats would take for their own. */
  readonly password = `p\\n%s$x "${randomBytes(12).toString('hex')}`
  readonly authority: string
  readonly #lab: Lab
  #processes: readonly ChildProcess[] = []

  private constructor(lab: Lab) {
    this.#lab = lab
    this.folder = join(lab.folder, 'git')
    mkdirSync(this.folder)
    const pair = labCertificate(this.folder, [GIT_ADDRESS])
    this.authority = pair[0]
    writeFileSync(this.#file('server.pem'), execFileSync('cat', pair))
    writeFileSync(this.#file('password'), this.password)
    writeFileSync(this.#file('keys'), '')
    const config = [
      ...[`ListenAddress ${GIT_ADDRESS}`, `HostKey ${this.#file('host')}`, `AuthorizedKeysFile ${this.#file('keys')}`],
      ...['PidFile none', 'StrictModes no', 'UsePAM yes', 'AuthenticationMethods publickey', 'AcceptEnv GIT_PROTOCOL'],
      'ForceCommand git-shell -c "$SSH_ORIGINAL_COMMAND"',
    ]
    writeFileSync(this.#file('sshd'), `${config.join('\n')}\n`)
    this.replaceHostKey()
  }

  static async start(lab: Lab): Promise<GitServer> {
    const server = new GitServer(lab)
    await server.resume()
    return server
  }

  /** As `ssh-keygen -l` prints it. */
  get fingerprint(): string {
    return execFileSync('ssh-keygen', ['-lf', this.#file('host.pub')], { encoding: 'utf8' }).split(' ')[1] ?? ''
  }

  /** sshd reads it for each connection. */
  replaceHostKey(): void {
    rmSync(this.#file('host'), { force: true })
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', this.#file('host')])
  }

  allow(deployKey: string): void {
    appendFileSync(this.#file('keys'), `restrict ${deployKey}\n`)
  }

  create(name: string): Repository {
    return new Repository(this.folder, name)
  }

  async resume(): Promise<void> {
    const start = (...command: readonly string[]): ChildProcess =>
      spawn('ip', ['netns', 'exec', `${this.#lab.name}-lan`, ...command], { stdio: ['pipe', 'ignore', 'inherit'] })
    this.#processes = [
      start('sh', '-c', SSHD, this.#file('sshd')),
      start(process.execPath, join(import.meta.dirname, 'git-http-main.js'), this.folder, String(HTTPS_PORT)),
    ]
    await eventually('the git server listens', 30_000, async () => {
      const { stdout } = await this.#lab.lab('client', 'ss', '-Hltn')
      return [22, HTTPS_PORT].every(port => stdout.includes(`${GIT_ADDRESS}:${port} `)) || undefined
    })
  }

  /** It can be resumed. */
  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#processes.filter(child => child.exitCode === null && child.signalCode === null)
    await Promise.all(running.map(async child => child.kill() && once(child, 'exit')))
  }

  #file(name: string): string {
    return join(this.folder, name)
  }
}

/** A repository on the server, and a developer's clone of it. */
export class Repository {
  readonly ssh: string
  readonly https: string
  readonly clone: string
  readonly #bare: string

  constructor(folder: string, name: string) {
    this.#bare = join(folder, `${name}.git`)
    this.clone = join(folder, name)
    this.ssh = `root@${GIT_ADDRESS}:${this.#bare}`
    this.https = `https://${GIT_ADDRESS}:${HTTPS_PORT}/${name}.git`
    mkdirSync(this.clone)
    this.git('init', '-q', '--bare', '--initial-branch=main', this.#bare)
    this.git('init', '-q', '--initial-branch=main')
    this.git('remote', 'add', 'origin', this.#bare)
  }

  git(...args: readonly string[]): string {
    return execFileSync('git', args, { cwd: this.clone, env: GIT_ENVIRONMENT, encoding: 'utf8' }).trim()
  }

  save(changes: Changes): void {
    for (const [name, content] of Object.entries(changes)) {
      const path = join(this.clone, name)
      mkdirSync(dirname(path), { recursive: true })
      rmSync(path, { force: true, recursive: true })
      if (typeof content === 'string') writeFileSync(path, content)
      else if (content !== null) symlinkSync(content.link, path)
    }
  }

  /** Commits, and pushes by force. @returns the commit */
  push(message: string, changes: Changes = {}): string {
    this.save(changes)
    this.git('add', '--all')
    this.git('commit', '-q', '--allow-empty', '-m', message)
    this.git('push', '-q', '--force', 'origin', 'HEAD')
    return this.git('rev-parse', 'HEAD')
  }

  /** After each push the server sends a delivery as GitHub does, by curl and openssl. */
  addWebhook(lab: Lab, { WebhookURL, WebhookSecret }: { WebhookURL: string; WebhookSecret: string }): void {
    const script = [
      '#!/bin/sh',
      'body="{\\"push\\":\\"$(cat)\\"}"',
      `signature=$(printf %s "$body" | openssl dgst -sha256 -r -hmac '${WebhookSecret}' | cut -d' ' -f1)`,
      `ip netns exec ${lab.name}-lan curl -sSk --noproxy '*' --max-time 20 --json "$body" \\`,
      `  -H "X-Hub-Signature-256: sha256=$signature" '${WebhookURL}'`,
    ]
    writeFileSync(join(this.#bare, 'hooks/post-receive'), `${script.join('\n')}\n`, { mode: 0o755 })
  }
}
