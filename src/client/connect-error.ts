import { existsSync, readFileSync, statSync } from 'node:fs'
import { ShoalError } from '../base/errors.ts'
import { DEFAULT_HOST, describeEndpoint, type Endpoint } from './endpoint.ts'
import { hasText } from './error-text.ts'
import { findLauncher } from './launcher.ts'

const UNREACHABLE = ['ENOENT', 'ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT', 'ENOTFOUND', 'EAI_AGAIN']
const SYSTEMD_UNIT = '/usr/lib/systemd/system/shoal.service'

/** Adds a hint to the error of a daemon that was not reached; other errors stay as they are. */
export function connectError(error: Error, endpoint: Endpoint): Error {
  const { code = '', path, syscall } = error as NodeJS.ErrnoException
  // An error with a path concerns a file that was being sent, not the connection.
  if (path !== undefined) return error
  const where = describeEndpoint(endpoint)
  const withHint = (message: string, kind: 'unavailable' | 'permission-denied' = 'unavailable'): Error =>
    new ShoalError(kind, 'cannot-connect', message, { cause: error })
  if (process.platform !== 'linux' && 'path' in endpoint && endpoint.kind !== 'ssh' && syscall === 'connect')
    return withHint(cliOnlyHint(where, code))
  if (endpoint.kind === 'unix' && (code === 'EACCES' || code === 'EPERM'))
    return withHint(
      `You may not use the Shoal daemon at ${where}. ${permissionHint(endpoint.path)}`,
      'permission-denied',
    )
  if (UNREACHABLE.includes(code)) {
    const isCliOnly = !existsSync(SYSTEMD_UNIT) && findLauncher() === undefined
    if (endpoint.kind === 'unix' && isCliOnly) return withHint(cliOnlyHint(where, code))
    if (endpoint.kind === 'tcp' && endpoint.tls !== undefined && !('cert' in endpoint.tls) && !('token' in endpoint))
      return withHint(
        `Cannot connect to the Shoal daemon at ${where} (${code}). The dashboard's address needs a token: set ` +
          'SHOAL_TOKEN or SHOAL_ID_TOKEN, or give the job in GitHub Actions the permission "id-token: write"',
      )
    const start = endpoint.kind === 'unix' ? ` Start it: ${startCommand()}.` : ''
    return withHint(
      `Cannot connect to the Shoal daemon at ${where}. Is it running?${start} (${code}; name another one with -H, ` +
        '--context or DOCKER_HOST)',
    )
  }
  const isTlsError = hasText(`${code} ${error.message}`, 'tlsFailure')
  if ('token' in endpoint && hasText(error, 'tlsUnknownName'))
    return withHint(`${where} is not the dashboard's address: its server has no certificate for that name`)
  if ('token' in endpoint && isTlsError)
    return withHint(
      `No secure connection to ${where}: ${error.message}; NODE_EXTRA_CA_CERTS names an authority of your own`,
    )
  if (endpoint.kind === 'tcp' && isTlsError)
    return withHint(
      `No secure connection to the daemon at ${where}: ${error.message}; see --tlsverify, --tlscacert and --tls`,
    )
  if (endpoint.kind === 'tcp' && endpoint.tls === undefined && (code === 'ECONNRESET' || code.startsWith('HPE_')))
    return withHint(`The daemon at ${where} does not speak plain HTTP (${code}); does it want --tlsverify?`)
  return error
}

/** The hint for a CLI-only installation, where any local socket belongs to Docker Desktop or the like. */
function cliOnlyHint(where: string, code: string): string {
  const cause = where === DEFAULT_HOST ? 'No daemon is selected' : `Cannot connect to ${where} (${code})`
  return (
    `${cause}. Shoal's daemon runs on Linux hosts: set one up with "shoal machine add USER@HOST", or select one with ` +
    '"shoal context use NAME" or -H ssh://USER@HOST'
  )
}

function startCommand(): string {
  return existsSync(SYSTEMD_UNIT) ? 'sudo systemctl start shoal' : 'sudo shoal daemon'
}

/** Access to the daemon needs membership in the socket's group. */
function permissionHint(path: string): string {
  const group = groupOf(path) ?? 'root'
  return group === 'root'
    ? 'Run the command with sudo: the socket belongs to root, and to no group for others.'
    : `Run the command with sudo, or join the socket's group: sudo usermod -aG ${group} "$USER", then log in again.`
}

function groupOf(path: string): string | undefined {
  try {
    const gid = String(statSync(path).gid)
    return readFileSync('/etc/group', 'utf8')
      .split('\n')
      .map(line => line.split(':'))
      .find(fields => fields[2] === gid)?.[0]
  } catch {
    // The socket's directory is not readable either.
    return undefined
  }
}
