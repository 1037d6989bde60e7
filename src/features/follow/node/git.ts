import { howToInstall } from '../../../../agent/kernel/host-programs.ts'
import type { FollowedStack } from '../../../api/generated/follow.ts'
import type { Clock } from '../../../base/clock.ts'
import { goDuration } from '../../../base/duration.ts'
import { ShoalError } from '../../../base/errors.ts'
import { proxyEnvironment } from '../../../system/proxy-rules.ts'
import type { ProgramResult } from '../../../system/run-program.ts'
import { runInSandbox, type Mount, type SandboxSpec } from './sandbox.ts'

/** Size limit for one fetch, and for the checked-out files of a commit. */
export const CHECKOUT_BYTES_MAX = 2 ** 30
const MEMORY_BYTES_MAX = 2 * 2 ** 30
const OUTPUT_BYTES_MAX = 16 * 2 ** 20
const ERROR_LENGTH_MAX = 600
/** Host paths that git needs in its sandbox: programs, CA certificates and DNS configuration. */
export const SYSTEM_MOUNTS: readonly Mount[] = [
  ...['/usr', '/bin', '/lib', '/lib64', '/etc/alternatives', '/etc/ssl/certs', '/etc/pki/ca-trust'],
  ...['/etc/pki/tls/certs', '/etc/crypto-policies', '/etc/resolv.conf', '/etc/hosts'],
].map(from => ({ from }))
const SSH_COMMAND = [
  'ssh -F none -i /keys/deploy -o IdentitiesOnly=yes -o BatchMode=yes -o ConnectTimeout=15 -o ServerAliveInterval=15',
  '-o UserKnownHostsFile=/keys/hosts -o StrictHostKeyChecking=yes -o CheckHostIP=no -o UpdateHostKeys=no',
].join(' ')
const GIT_CONFIG = [
  '[core]\nhooksPath = /dev/null\nlogAllRefUpdates = false\nfsync = none',
  '[fetch]\nunpackLimit = 1\n[gc]\nauto = 0\n[maintenance]\nauto = false\n[pack]\nthreads = 1',
  '[http]\nlowSpeedLimit = 1000\nlowSpeedTime = 60',
]
/** Lines that git and ssh add to every failure. */
const STDERR_BOILERPLATE = /^(@|fatal: Could not read from remote|Please make sure|and the repository exists|hint:)/

export interface GitDeps {
  /** Mount point for the sandbox's root. */
  readonly root: string
  readonly clock: Clock
  readonly proxies: () => {
    readonly http?: string | undefined
    readonly https?: string | undefined
    readonly none?: string | undefined
  }
}

export interface GitRunOptions {
  readonly signal: AbortSignal
  readonly timeoutMs: number
  readonly mounts?: readonly Mount[]
  /** Credentials for the remote. If omitted, git runs without network access or keys. */
  readonly remote?: Pick<FollowedStack, 'keys' | 'login'>
}

/**
 * Runs git in a sandbox, since its input is controlled by the server and by anyone who can push.
 * @returns git's standard output
 * @throws ShoalError `git-failed` (unavailable) with git's message, `git-missing`, `checkout-too-large`
 */
export async function git(deps: GitDeps, args: readonly string[], options: GitRunOptions): Promise<string> {
  const { remote, mounts = [], timeoutMs } = options
  const sandbox: SandboxSpec = {
    root: deps.root,
    mounts: [...SYSTEM_MOUNTS, ...mounts],
    files: {
      '/etc/nsswitch.conf': 'hosts: files dns\n',
      '/keys/config': `${GIT_CONFIG.join('\n')}\n`,
      ...(remote && credentialFiles(remote, deps)),
    },
    hasNetwork: remote !== undefined,
    limits: [`--fsize=${CHECKOUT_BYTES_MAX}`, `--data=${MEMORY_BYTES_MAX}`],
    environment: {
      GIT_CONFIG_SYSTEM: '/keys/config',
      GIT_CONFIG_GLOBAL: '/keys/login',
      GIT_TERMINAL_PROMPT: '0',
      GIT_ALLOW_PROTOCOL: 'https:ssh',
      GIT_SSH_COMMAND: SSH_COMMAND,
      GIT_SSH_VARIANT: 'ssh',
      no_proxy: proxyEnvironment(deps.proxies()).no_proxy,
    },
  }
  const timeout = new AbortController()
  const timer = deps.clock.after(timeoutMs, () =>
    timeout.abort(gitError(`git has not ended within ${goDuration(timeoutMs * 1e6)}`)),
  )
  try {
    const signal = AbortSignal.any([options.signal, timeout.signal])
    return stdoutOrThrow(await runInSandbox(['git', ...args], sandbox, { signal, stdoutBytesMax: OUTPUT_BYTES_MAX }))
  } finally {
    timer.cancel()
  }
}

export function commitTooLargeError(what: string): ShoalError {
  return new ShoalError('resource-exhausted', 'checkout-too-large', `the commit is too large: ${what}`)
}

export function programMissing(program: 'git' | 'ssh'): ShoalError {
  const message = `${program} is not installed on the manager: ${howToInstall(program)}`
  return new ShoalError('failed-precondition', 'git-missing', message)
}

function stdoutOrThrow({ status, stdout, stderr }: ProgramResult): string {
  if (Buffer.byteLength(stdout) > OUTPUT_BYTES_MAX) throw commitTooLargeError('git lists too many names')
  if (status === 0) return stdout
  if (/failed to execute git/.test(stderr)) throw programMissing('git')
  if (/ssh: (command )?not found/.test(stderr)) throw programMissing('ssh')
  if (/died of signal 25|File too large/.test(stderr)) throw commitTooLargeError('it has more than 1 GiB')
  if (/Host key verification failed/.test(stderr)) throw gitError("the server's host key is not the pinned one")
  const lines = stderr.split(/[\r\n]+/).filter(line => !STDERR_BOILERPLATE.test(line))
  const text = lines.map(line => line.replace(/^(fatal|error): /i, '')).join(' ')
  throw gitError(text.slice(-ERROR_LENGTH_MAX) || `git has ended with status ${status}`)
}

/**
 * Builds the sandbox's key and config files for a remote. The credential helper is scoped to the server, so a redirect
 * cannot leak the password.
 */
function credentialFiles(
  { keys, login }: Pick<FollowedStack, 'keys' | 'login'>,
  { proxies }: GitDeps,
): SandboxSpec['files'] {
  const { server = '', knownHosts = '', caCertificates = '', username = '', password = '' } = login ?? {}
  if (server.startsWith('ssh:')) return { '/keys/deploy': keys?.deployKey ?? '', '/keys/hosts': knownHosts }
  const { http, https = http } = proxies()
  const helper = '!f() { test $1 != get || cat /keys/password; }; f'
  const settings = [
    '[http]',
    ...(https === undefined ? [] : [`proxy = ${JSON.stringify(https)}`]),
    ...(caCertificates === '' ? [] : ['sslCAInfo = /keys/authorities']),
    ...(password === '' ? [] : [`[credential "${server}"]`, `helper = "${helper}"`]),
  ]
  return {
    '/keys/login': `${settings.join('\n')}\n`,
    '/keys/authorities': caCertificates,
    '/keys/password': `username=${username || 'git'}\npassword=${password}\n`,
  }
}

function gitError(message: string): ShoalError {
  return new ShoalError('unavailable', 'git-failed', message)
}
