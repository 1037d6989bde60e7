import { ShoalError } from '../../base/errors.ts'
import { describeTarget, type SshTarget } from './ssh-target.ts'

const HOST_KEY_CHANGED = /REMOTE HOST IDENTIFICATION HAS CHANGED|has changed and you have requested strict checking/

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
  [/Permission denied/, (_, login) => `the login was refused. Check the user, and ${keyRemedy(login)}`],
  [/Could not resolve hostname/, () => 'its name is neither in DNS nor in ~/.ssh/config'],
]

function keyRemedy(login: string): string {
  if (process.platform !== 'win32') return `add your key: ssh-copy-id ${login}`
  return (
    "add your public key to the host's ~/.ssh/authorized_keys. On Windows each step logs in again, so a password " +
    'does not do, and a key with a passphrase must be in the agent (ssh-add)'
  )
}

/** Explains a failed login. @param stderr the error output of ssh, whose last lines are quoted */
export function loginError(target: SshTarget, stderr: string): ShoalError {
  const { port, ...account } = target
  const login = `${port === undefined ? '' : `-p ${port} `}${describeTarget(account)}`
  const remedy =
    REMEDIES.find(([pattern]) => pattern.test(stderr))?.[1](target, login) ??
    `it does not answer. Check that it runs and that its SSH port is open: ssh ${login}`
  const lines = stderr.trim().split(/\r?\n/).slice(-2)
  const message = `${describeTarget(target)}: ${remedy}\n${lines.map(line => `  ssh said: ${line}`).join('\n')}`
  const LoginError = HOST_KEY_CHANGED.test(stderr) ? HostKeyChangedError : ShoalError
  return new LoginError('unavailable', 'ssh-login-failed', message)
}
