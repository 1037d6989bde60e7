import { howToInstall } from '../../../agent/kernel/host-programs.ts'
import type { BackupSettings } from '../../api/swarm/volume/backup-settings.ts'
import { ShoalError } from '../../base/errors.ts'

const DETAIL_LENGTH_MAX = 400
const WARNINGS_MAX = 3
const DISK_FULL = anyOfPatterns(
  'no space left on device|quota ?exceeded|insufficient storage|storage backend has reached|cap exceeded',
  // OpenSSH reports a full disk or an exceeded quota only with this generic message.
  'Write: sftp: "Failure"',
)
/** Only words the error and saves the retries. Other servers refuse in other words, so no fallback may depend on it. */
const ACCESS_DENIED = anyOfPatterns(
  'permission denied|read-only file system',
  'access ?denied|access key|signature (?:we calculated )?does ?not ?match|forbidden',
  // Amazon S3 and Backblaze B2.
  'not authorized to perform|not entitled',
)
const CONNECTION_ERROR_PATTERN = anyOfPatterns(
  'connection (?:refused|reset|lost|closed|timed out)|i/o timeout|broken pipe|\\bEOF\\b',
  'dial tcp|no route to host|network is unreachable|no such host|could not resolve',
  'ssh command exited|unable to start the sftp session|not responding',
)
const DAMAGED = anyOfPatterns(
  'ciphertext verification failed|repository contains errors',
  'pack id does not match|invalid data returned',
)
/** Matches a missing repository. "does not exist" alone is too broad: AWS also says that of an unknown access key. */
const NO_REPOSITORY_PATTERN =
  /unable to open config file.*(?:no such file or directory|(?:file|key|bucket) does not exist)/i
/** Matches a missing bucket. restic 0.17 and newer retry for 15 minutes before they report the missing config file. */
const NO_BUCKET = /^Stat\(<config\/.*(?:bucket does not exist|NoSuchBucket)/i
/** Matches a lock that its owner removed just after restic had listed it. restic 0.14 keeps trying to read it. */
const VANISHED_LOCK = /^Load\(<lock\/.*(?:no such file or directory|(?:file|key) does not exist)/i
/** Lines that explain nothing: Go's stack traces, and restic's answer to a signal. */
const IGNORED_STDERR_LINES = /^\s|^(?:github\.com|golang\.org|main\.|runtime\.)|signal \w+ received|context canceled|^$/
/** Lines that a command with a full result may print: its retries, and what ssh and its server say. */
const HARMLESS_STDERR_LINES = /^\w+\(.*?\) (?:returned error, retrying|operation successful after)|^ssh says: |^\s*$/

/** restic reads locks before it does anything else, so the command can start again. */
export class VanishedLockError extends ShoalError {}

/** Whether a line of restic's stderr shows a failure that retrying cannot fix. */
export function isPermanentFailure(line: string, command: string): boolean {
  if ([DISK_FULL, ACCESS_DENIED, VANISHED_LOCK].some(pattern => pattern.test(line))) return true
  // A bucket that `init` has just made may take a moment to appear.
  return command !== 'init' && NO_BUCKET.test(line)
}

/** The operation, such as "Save(<data/1a2b>)", if the line says that restic retries it. */
export function retriedOperation(line: string): string | undefined {
  return /^(\w+\(.*?\)) returned error, retrying/.exec(line)?.[1]
}

/** Everything unexpected in the stderr of a listing that has succeeded, whatever its words. */
export function resticWarnings(lines: readonly string[], settings: BackupSettings): readonly string[] {
  const unexpected = lines.flatMap(unwrapJsonErrors).filter(line => !HARMLESS_STDERR_LINES.test(line))
  return [...new Set(unexpected.map(line => sanitizeErrorLine(line, settings)))]
    .slice(0, WARNINGS_MAX)
    .map(line => `restic cannot list all backups in ${settings.repository}: ${line}`)
}

/** Converts restic's stderr into a ShoalError. */
export function resticError(lines: readonly string[], settings: BackupSettings): ShoalError {
  const relevant = lines.flatMap(unwrapJsonErrors).filter(line => !IGNORED_STDERR_LINES.test(line))
  const find = (pattern: RegExp): string | undefined => {
    const line = relevant.find(each => pattern.test(each.replaceAll(settings.repository, '')))
    return line === undefined ? undefined : sanitizeErrorLine(line, settings)
  }
  const where = `repository ${settings.repository}`
  if (find(/wrong password or no key found/) !== undefined)
    return new ShoalError('invalid-argument', 'wrong-backup-passphrase', `wrong passphrase for ${where}`)
  if (find(/exec: .*restic: not found/) !== undefined) return notInstalledError('restic')
  if (find(/exec: ssh: not found/) !== undefined) return notInstalledError('ssh')
  if (find(/Host key verification failed/) !== undefined)
    return repositoryRefusedError(
      `the host key of ${where} is not in SSH_KNOWN_HOSTS; compare it with what ssh-keyscan prints`,
    )
  if (find(/Permission denied \(|Load key /) !== undefined)
    return repositoryRefusedError(
      `the server of ${where} refused SSH_PRIVATE_KEY; the key must be authorized and have no passphrase`,
    )
  if (find(/x509: /) !== undefined)
    return repositoryRefusedError(`the certificate of ${where} is not trusted (${find(/x509: /)}); set CA_CERTIFICATE`)
  if (find(/xattr\.LRemove .* security\.selinux/) !== undefined)
    return resticFailedError(
      'restic 0.17 cannot restore this backup on a node with SELinux; install restic 0.18 or newer',
    )
  // Errors of restored files and temporary files concern the node's disk.
  if (find(/(?:ignoring error for|restic-temp-pack).*no space left on device/) !== undefined)
    return new ShoalError('resource-exhausted', 'backup-no-room', "no space left on the node's disk; make room there")
  if (find(DISK_FULL) !== undefined)
    return new ShoalError(
      'resource-exhausted',
      'backup-repository-full',
      `${where} is full; make room there, or keep fewer backups (${find(DISK_FULL)})`,
    )
  if (find(/repository is already locked/) !== undefined)
    return new ShoalError(
      'failed-precondition',
      'backup-repository-locked',
      `another restic uses ${where} (${find(/repository is already locked/)}); if it has died, its lock expires ` +
        'after 30 minutes, or with `restic unlock --remove-all`',
    )
  if (relevant.length > 0 && relevant.every(line => VANISHED_LOCK.test(line)))
    return new VanishedLockError(
      'failed-precondition',
      'restic-failed',
      `a lock of ${where} is listed, but cannot be read`,
    )
  if (find(DAMAGED) !== undefined)
    return resticFailedError(`${where} is damaged (${find(DAMAGED)}); \`restic check --read-data\` shows how far`)
  if ((find(NO_REPOSITORY_PATTERN) ?? find(NO_BUCKET)) !== undefined)
    return new ShoalError('not-found', 'no-backup-repository', `there is no repository at ${settings.repository}`)
  if (find(ACCESS_DENIED) !== undefined)
    return repositoryRefusedError(`${where} refused access: ${find(ACCESS_DENIED)}`)
  if (settings.place.kind !== 'folder' && find(CONNECTION_ERROR_PATTERN) !== undefined)
    return unreachableError(settings, find(CONNECTION_ERROR_PATTERN) ?? '')
  if (find(/internal (?:server )?error/i) !== undefined)
    return resticFailedError(
      `the server of ${where} reports an internal error; see its log, and whether its disk is full`,
    )
  const reason = sanitizeErrorLine(relevant.slice(-3).join('; '), settings)
  return resticFailedError(`restic failed with ${where}: ${reason === '' ? 'it was ended by a signal' : reason}`)
}

export function unreachableError({ repository }: BackupSettings, detail: string): ShoalError {
  const message = `no connection to repository ${repository}: ${detail}`
  return new ShoalError('failed-precondition', 'backup-repository-unreachable', message)
}

export function resticFailedError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'restic-failed', message)
}

function repositoryRefusedError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'backup-repository-refused', message)
}

function notInstalledError(program: 'restic' | 'ssh'): ShoalError {
  return resticFailedError(`backups need ${program}, which the node lacks: ${howToInstall(program)}`)
}

/** With `--json`, restic 0.18 prints its errors as JSON too. */
function unwrapJsonErrors(line: string): readonly string[] {
  if (!line.startsWith('{')) return [line]
  try {
    const { message, error } = JSON.parse(line) as { message?: unknown; error?: { message?: unknown } | null }
    const text = message ?? error?.message
    return typeof text === 'string' ? text.split('\n') : [line]
  } catch {
    return [line]
  }
}

/** The line without restic's prefixes, and without credentials that a server may have echoed. */
function sanitizeErrorLine(line: string, { environment }: BackupSettings): string {
  return ['AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN', 'HTTPS_PROXY', 'HTTP_PROXY']
    .flatMap(name => environment[name] || [])
    .reduce((text, secret) => text.replaceAll(secret, '***'), line)
    .replace(/^(?:Fatal: |ssh says: |.* returned error, retrying after \S+ )+/, '')
    .trim()
    .slice(0, DETAIL_LENGTH_MAX)
}

function anyOfPatterns(...patterns: readonly string[]): RegExp {
  return new RegExp(patterns.join('|'), 'i')
}
