import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { Duplex } from 'node:stream'
import { messageOf, ShoalError } from '../base/errors.ts'
import { memoize } from '../base/memoize.ts'
import { runProgram } from '../system/run-program.ts'
import { DEFAULT_HOST, type SshEndpoint } from './endpoint.ts'
import { shellQuote } from './shell-quote.ts'

const CONNECT_SECONDS = 30
/** A shorter connect timeout, used when there is another manager to fall back to. */
const FAILOVER_SECONDS = 5
/** Limit for ssh's error output in messages. */
const STDERR_CHARACTERS_MAX = 2000
/** The exit status for ssh's own errors. Any other is the remote command's. */
export const SSH_FAILED = 255

/**
 * A connection to the API of another host through `ssh`, which runs a command there that joins its standard input and
 * output to the daemon's socket. Ends with the ssh process.
 */
export class SshConnection extends Duplex {
  readonly #endpoint: SshEndpoint
  #child: ChildProcess | undefined
  #stderr = ''
  #hasAnswered = false

  constructor(endpoint: SshEndpoint) {
    super({ allowHalfOpen: true })
    this.#endpoint = endpoint
  }

  override _construct(done: (error?: Error | null) => void): void {
    this.#start().then(
      () => done(),
      (error: unknown) => done(this.#failure(messageOf(error))),
    )
  }

  async #start(): Promise<void> {
    const endpoint = this.#endpoint
    const child = spawnSsh(endpoint.sshArguments ?? sshArguments(endpoint), await usesMaster(endpoint))
    this.#child = child
    child.stdout.on('data', (chunk: Buffer) => {
      this.#hasAnswered = true
      if (!this.push(chunk)) child.stdout.pause()
    })
    child.stderr.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-STDERR_CHARACTERS_MAX)
    })
    child.stdin.on('error', () => child.stdin.destroy())
    child.once('error', error => this.destroy(this.#failure(error.message)))
    // Else a keep-alive agent would send its next request to an ssh that has ended.
    this.once('end', () => this.destroy())
    child.once('close', code => {
      if (code !== 0 && !this.#hasAnswered) this.destroy(this.#failure(`exit status ${code}`))
      // A raw stream has no end marker, so truncated output would pass for complete.
      else if (code === SSH_FAILED || code === null) this.destroy(connectionReset(endpoint.host))
      else this.push(null)
    })
  }

  override _read(): void {
    this.#child?.stdout?.resume()
  }
  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    if (this.#child?.stdin?.writable === true) this.#child.stdin.write(chunk, () => done())
    else done()
  }
  override _final(done: () => void): void {
    this.#child?.stdin?.end()
    done()
  }
  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#child?.kill()
    done(error)
  }

  // Socket methods that Node's HTTP client calls, and a pipe lacks.
  setKeepAlive(): this {
    return this
  }
  setNoDelay(): this {
    return this
  }
  setTimeout(): this {
    return this
  }
  ref(): this {
    return this
  }
  unref(): this {
    return this
  }

  #failure(reason: string): ShoalError {
    const { host } = this.#endpoint
    const errorOutput = this.#stderr.trim()
    return new ShoalError(
      'unavailable',
      'cannot-connect',
      `Cannot connect to the daemon on ${host} by ssh (${reason})${errorOutput === '' ? '' : `: ${errorOutput}`}\n` +
        `Does 'ssh ${host}' work without a password, and is docker or shoal there?`,
    )
  }
}

/**
 * Starts an ssh that survives ctrl-C once it is logged in, because `run` needs the connection to forward the signal.
 * It inherits an ignored SIGINT, since in a session of its own it could not ask for a passphrase. The client of a
 * master handles SIGINT regardless, but asks for nothing, so it does get a session.
 */
function spawnSsh(args: readonly string[], isClientOfMaster: boolean): ChildProcessWithoutNullStreams {
  if (process.platform === 'win32' || isClientOfMaster) return spawn('ssh', args, { detached: isClientOfMaster })
  const child = spawn('/bin/sh', ['-c', 'trap "" INT; exec ssh "$@"', 'sh', ...args])
  const abortLogin = (): void => void child.kill()
  const endLogin = (): void => void process.off('SIGINT', abortLogin)
  process.once('SIGINT', abortLogin)
  child.stdout.once('data', endLogin)
  return child.once('close', endLogin)
}

/** Whether a connection would go through a running master of the user's ControlMaster setting. */
async function usesMaster(endpoint: SshEndpoint): Promise<boolean> {
  // shareLogin() sets `sshArguments` for commands that reconnect by themselves.
  if (process.platform === 'win32' || endpoint.sshArguments !== undefined) return false
  const args = sshArguments(endpoint)
  const settings = await settingsOf(endpoint)
  if (!/^controlpath /m.test(settings)) return false
  if (await isMasterRunning(args)) return true
  if (/^(controlpersist no|controlmaster false)$/m.test(settings)) return false
  // With ControlPersist, the ssh that logs in becomes a client of its own master, so a separate one logs in first.
  await logIn(args)
  return isMasterRunning(args)
}

/** Runs an ssh that sends nothing. Its ProxyCommand, which the master keeps, survives ctrl-C too. */
async function logIn(args: readonly string[]): Promise<void> {
  const child = spawnSsh(args, false)
  let stderr = ''
  child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-STDERR_CHARACTERS_MAX)))
  child.stdin.destroy()
  await new Promise((resolve, reject) => child.once('exit', resolve).once('error', reject))
  // The master may keep the pipes open.
  for (const pipe of [child.stdout, child.stderr]) pipe.destroy()
  if (child.exitCode === SSH_FAILED || child.exitCode === null) throw new Error(stderr.trim() || 'the login failed')
}

const settingsOf = memoize((endpoint: SshEndpoint) => readSshSettings(sshArguments(endpoint)))

async function isMasterRunning(args: readonly string[]): Promise<boolean> {
  return (await runProgram(['ssh', '-O', 'check', ...args])).status === 0
}

/** The output of `ssh -G`. A missing ssh is reported by the first connection. */
export async function readSshSettings(args: readonly string[]): Promise<string> {
  return (await runProgram(['ssh', '-G', ...args]).catch(() => undefined))?.stdout ?? ''
}

/** The error has a socket's code, so that callers reconnect as they do over TCP. */
function connectionReset(host: string): Error {
  return Object.assign(new Error(`the ssh connection to ${host} was lost`), { code: 'ECONNRESET' })
}

/** Arguments for ssh and scp. Other keys are not offered, since a server allows only a few attempts. */
export function keyArguments(keyFile: string | undefined): readonly string[] {
  return keyFile === undefined ? [] : ['-i', keyFile, '-o', 'IdentitiesOnly=yes']
}

/** Arguments for ssh that run `docker system dial-stdio` on the host, or shoal's where there is no docker. */
export function sshArguments({ host, user, port, keyFile, path, isShoal, fallback }: SshEndpoint): readonly string[] {
  const defaultHostFlag = isShoal === true ? ` --host ${DEFAULT_HOST}` : ''
  const hostFlag = path === undefined ? defaultHostFlag : ` --host ${shellQuote(`unix://${path}`)}`
  return [
    ...keyArguments(keyFile),
    ...(user === undefined ? [] : ['-l', user]),
    ...(port === undefined ? [] : ['-p', String(port)]),
    '-o',
    `ConnectTimeout=${fallback === undefined ? CONNECT_SECONDS : FAILOVER_SECONDS}`,
    '-T',
    '--',
    host,
    ['docker', 'shoal'].map(program => `${program}${hostFlag} system dial-stdio`).join(' || '),
  ]
}
