import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { abortable } from '../../base/async/abort.ts'
import { ShoalError } from '../../base/errors.ts'
import { printable } from '../../base/text/printable.ts'
import { ApiClient } from '../../client/api-client.ts'
import { shellQuote } from '../../client/shell-quote.ts'
import { makeSocketFolder } from '../../client/socket-folder.ts'
import { SSH_FAILED } from '../../client/ssh-connection.ts'
import { STDERR_CHARACTERS_MAX } from '../../system/run-program.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import { TEXT as DIAL } from '../scripts/dial.sh.js'
import { TEXT as GREETING } from '../scripts/greeting.sh.js'
import { programMissing, runTool } from './run-tool.ts'
import { describeTarget, loginArguments, type SshTarget } from './ssh-target.ts'
import { withArguments } from './with-arguments.ts'

export const SHOAL_SOCKET = '/run/shoal.sock'
const CONNECT_SECONDS = 20
const TIMEOUTS = [`ConnectTimeout=${CONNECT_SECONDS}`, 'ServerAliveInterval=15']

const HOST_KEY_CHANGED = /REMOTE HOST IDENTIFICATION HAS CHANGED|has changed and you have requested strict checking/

interface LoginOptions {
  /** Accepts an unknown host key. Only for a machine that a driver has just created or started. */
  readonly isNew?: boolean
  /** Fail instead of asking for passwords. */
  readonly isBatch?: boolean
}

interface RunOptions {
  readonly input?: string | Readable
  readonly onStdout?: (chunk: Buffer) => void
}

interface Login {
  readonly user: string
  /** The user is not root, so commands run through sudo. */
  readonly hasSudo: boolean
  readonly hostname: string
  /** The address at which the host accepted the connection. */
  readonly sshAddress: string
}

/**
 * One login by the system's ssh, with the user's own configuration. All commands share its connection, except on
 * Windows, whose OpenSSH cannot do that: there each logs in again.
 */
export class SshHost implements AsyncDisposable {
  readonly target: SshTarget
  readonly login: Login
  readonly #master: Master
  readonly #deps: MachineDeps
  readonly #clients = new Map<string, ApiClient>()

  private constructor(target: SshTarget, login: Login, master: Master, deps: MachineDeps) {
    this.target = target
    this.login = login
    this.#master = master
    this.#deps = deps
  }

  /** @throws ShoalError `ssh-login-failed`, `program-missing`; `machine-problems` if the user cannot become root */
  static async open(target: SshTarget, deps: MachineDeps, options: LoginOptions = {}): Promise<SshHost> {
    const master = startMaster(target, deps, options)
    try {
      const greeting = await abortable(greetingOf(master.child, target), deps.signal)
      const host = new SshHost(target, readGreeting(greeting, describeTarget(target)), master, deps)
      if (master.socket === undefined) await host.#checkBatchLogin()
      return host
    } catch (error) {
      stopMaster(master)
      throw error
    }
  }

  get hostname(): string {
    return this.login.hostname
  }

  /** Runs a POSIX shell script as root, with `set -e`; returns its output. @throws ShoalError `ssh-command-failed` */
  async run(script: string, { input, onStdout }: RunOptions = {}): Promise<string> {
    const { status, stdout, stderr } = await runTool(['ssh', ...this.#arguments(script)], this.#deps, input, onStdout)
    if (status === 0) return stdout.trim()
    const lost = `the SSH connection was lost. Check that the host runs${stderr === '' ? '' : `\n${stderr}`}`
    const reason = status === SSH_FAILED ? lost : stderr || `exit status ${status}`
    throw new ShoalError('unknown', 'ssh-command-failed', `${this.hostname}: ${reason}`)
  }

  /** The Engine API on a socket of the host, as root. */
  api(socketPath = SHOAL_SOCKET): ApiClient {
    let client = this.#clients.get(socketPath)
    if (client === undefined) {
      const script = withArguments(DIAL, socketPath)
      client = new ApiClient({ kind: 'ssh', ...this.target, sshArguments: this.#arguments(script) })
      this.#clients.set(socketPath, client)
    }
    return client
  }

  async [Symbol.asyncDispose](): Promise<void> {
    stopMaster(this.#master)
  }

  async #checkBatchLogin(): Promise<void> {
    const { status, stderr } = await runTool(['ssh', ...this.#arguments('true')], this.#deps)
    if (status !== 0) throw loginError(this.target, stderr)
  }

  #arguments(script: string): readonly string[] {
    const shell = `sh -ec ${shellQuote(`export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"\n${script}`)}`
    return [
      '-T',
      ...asOptions(['ControlMaster=no', `ControlPath=${this.#master.socket ?? 'none'}`, 'BatchMode=yes', ...TIMEOUTS]),
      ...loginArguments(this.target),
      this.login.hasSudo ? `sudo -n ${shell}` : shell,
    ]
  }
}

interface Master {
  readonly child: ChildProcessWithoutNullStreams
  /** The path of the ControlMaster socket; undefined on Windows. */
  readonly socket: string | undefined
}

function startMaster(target: SshTarget, { environment }: MachineDeps, { isNew, isBatch }: LoginOptions): Master {
  const socket = process.platform === 'win32' ? undefined : join(makeSocketFolder(), 's')
  const options = asOptions([
    ...(socket === undefined
      ? ['ControlMaster=no', 'ControlPath=none', 'PasswordAuthentication=no']
      : ['ControlMaster=yes', `ControlPath=${socket}`, 'ControlPersist=no']),
    ...TIMEOUTS,
    ...(isNew === true ? ['StrictHostKeyChecking=accept-new'] : []),
    ...(isBatch === true ? ['BatchMode=yes'] : []),
  ])
  const args = ['-T', ...options, ...loginArguments(target), `sh -c ${shellQuote(GREETING)}`]
  return { child: spawn('ssh', args, { env: environment }), socket }
}

function asOptions(settings: readonly string[]): readonly string[] {
  return settings.flatMap(setting => ['-o', setting])
}

function stopMaster({ child, socket }: Master): void {
  child.kill()
  if (socket !== undefined) rmSync(join(socket, '..'), { recursive: true, force: true })
}

/** Reads the output up to the `shoal-login` line, in which the script GREETING describes the user and the host. */
async function greetingOf(child: ChildProcessWithoutNullStreams, target: SshTarget): Promise<string> {
  let [stdout, stderr] = ['', '']
  return new Promise((resolve, reject) => {
    child.stdout.on('data', (chunk: Buffer) => {
      stdout = (stdout + chunk.toString()).slice(-STDERR_CHARACTERS_MAX)
      if (/shoal-login .*\n/.test(stdout)) resolve(stdout)
    })
    child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-STDERR_CHARACTERS_MAX)))
    child.once('error', error => reject(programMissing('ssh', error)))
    child.once('close', status => {
      const hasLoggedIn = status !== null && status !== SSH_FAILED
      reject(hasLoggedIn ? turnedAwayError(target, `${stderr}\n${stdout}`) : loginError(target, stderr || stdout))
    })
  })
}

function readGreeting(output: string, name: string): Login {
  const [marker, user = '', rootAccess, hostname = '', , , sshAddress = ''] = output.trim().split(' ')
  if (marker !== 'shoal-login')
    throw machineProblem(
      `${name}: its shell prints text at login (${JSON.stringify(output.split('\n')[0])}), which would garble the ` +
        'API. Print it for interactive shells only, in ~/.bashrc and the like',
    )
  if (rootAccess === 'no-sudo')
    throw machineProblem(`${name}: ${user} is not root, and sudo is not installed. Log in as root, or install sudo`)
  // The last matching rule counts, so the file's name sorts after the others.
  if (rootAccess === 'password')
    throw machineProblem(
      `${name}: sudo asks ${user} for a password. Log in as root, or allow it there: ` +
        `echo '${user} ALL=(ALL) NOPASSWD: ALL' | sudo tee /etc/sudoers.d/zz-shoal`,
    )
  return { user, hasSudo: rootAccess === 'sudo', hostname, sshAddress }
}

export class HostKeyChangedError extends ShoalError {}

/** Messages of OpenSSH's client, and what to do about each. */
const REMEDIES: readonly (readonly [RegExp, (target: SshTarget, login: string) => string])[] = [
  [
    HOST_KEY_CHANGED,
    ({ host, port }) =>
      'its host key differs from the known one. If the host was reinstalled, compare the fingerprint with its ' +
      `console and remove the old key: ssh-keygen -R '${port === undefined ? host : `[${host}]:${port}`}'`,
  ],
  [/Host key verification failed/, (_, login) => `its host key is unknown. Check and accept it once: ssh ${login}`],
  [
    /UNPROTECTED PRIVATE KEY/,
    ({ keyFile = 'FILE' }) =>
      `ssh ignores a key file that others may read. Protect it: chmod 600 ${shellQuote(keyFile)}`,
  ],
  [
    /Permission denied|Too many authentication failures/,
    (_, login) => `the login was refused. Check the user, and ${keyRemedy(login)}`,
  ],
  [/Could not resolve hostname/, () => 'its name is neither in DNS nor in ~/.ssh/config'],
]

function keyRemedy(login: string): string {
  if (process.platform !== 'win32') return `name the key file with -i, or add your key: ssh-copy-id ${login}`
  return (
    "add your public key to the host's ~/.ssh/authorized_keys. On Windows each step logs in again, so a password " +
    'does not do, and a key with a passphrase must be in the agent (ssh-add)'
  )
}

/** The arguments with which the user can try the login. */
function loginWords({ port, keyFile, ...account }: SshTarget): string {
  const key = keyFile === undefined ? '' : `-i ${shellQuote(keyFile)} `
  return `${key}${port === undefined ? '' : `-p ${port} `}${describeTarget(account)}`
}

function quoteLastLines(who: string, output: string): string {
  const lines = output
    .split(/\r?\n/)
    .filter(line => line.trim() !== '' && !line.startsWith('Warning: Permanently added'))
  return lines
    .slice(-2)
    .map(line => `\n  ${who} said: ${printable(line)}`)
    .join('')
}

/** For a host that wants another user, as cloud images do for root, or a new password first. */
function turnedAwayError(target: SshTarget, output: string): ShoalError {
  const remedy = `Use the user that it names, or log in once and do what it asks: ssh ${loginWords(target)}`
  const message = `${describeTarget(target)}: it accepts the login, but runs no command. ${remedy}`
  return new ShoalError('unavailable', 'ssh-login-failed', message + quoteLastLines('it', output))
}

/** Explains a failed login. @param stderr the error output of ssh, whose last lines are quoted */
function loginError(target: SshTarget, stderr: string): ShoalError {
  const login = loginWords(target)
  // ssh takes a public key too, but only to choose among the keys of an agent.
  const hasPublicKey = target.keyFile?.endsWith('.pub') === true && stderr.includes('Permission denied')
  const remedy =
    (hasPublicKey ? 'the login was refused. -i names a public key: give it the file without .pub' : undefined) ??
    REMEDIES.find(([pattern]) => pattern.test(stderr))?.[1](target, login) ??
    `it does not answer. Check that it runs and that its SSH port is open: ssh ${login}`
  const message = `${describeTarget(target)}: ${remedy}${quoteLastLines('ssh', stderr)}`
  const LoginError = HOST_KEY_CHANGED.test(stderr) ? HostKeyChangedError : ShoalError
  return new LoginError('unavailable', 'ssh-login-failed', message)
}

/** The open SSH connections of a command, one per target. */
export class Logins implements AsyncDisposable {
  readonly #deps: MachineDeps
  readonly #hosts: SshHost[] = []

  constructor(deps: MachineDeps) {
    this.#deps = deps
  }

  /** Opens or reuses a connection. Call it for one host at a time, so that password prompts do not interleave. */
  async open(target: SshTarget, options: LoginOptions = {}): Promise<SshHost> {
    const open = this.#hosts.find(host => describeTarget(host.target) === describeTarget(target))
    return open ?? this.keep(await SshHost.open(target, this.#deps, options))
  }

  keep(host: SshHost): SshHost {
    this.#hosts.push(host)
    return host
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.#hosts) await host[Symbol.asyncDispose]()
  }
}
