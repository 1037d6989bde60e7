import { ShoalError } from '../../../base/errors.ts'
import { decodeText } from '../../../base/text/decode-text.ts'
import { shellVariables } from '../../../base/text/shell-variables.ts'

export type Variables = Readonly<Record<string, string>>

/** A repository and all that is needed to open it. */
export interface BackupSettings {
  readonly repository: string
  readonly place: RepositoryLocation
  readonly passphrase: string
  readonly sshKey: string
  readonly knownHosts: string
  readonly caCertificate: string
  /** Variables that restic gets as they are. */
  readonly environment: Variables
}

const SETTINGS_BYTES_MAX = 64 * 1024
export const S3_VARIABLES = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN', 'AWS_DEFAULT_REGION']
const PASSED_ON = [...S3_VARIABLES, 'RESTIC_COMPRESSION', 'RESTIC_PACK_SIZE', 'HTTPS_PROXY', 'HTTP_PROXY']
/**
 * Name of the secret with the repository settings for cluster backups. Volumes whose labels name no secret use it too.
 */
export const CLUSTER_BACKUP_SECRET = 'shoal.backups'
/** The key that seals the cluster's state inside the repository. Workers never get it. */
export const STATE_KEY_VARIABLE = 'SHOAL_STATE_KEY'
const KNOWN = [
  'RESTIC_REPOSITORY',
  'RESTIC_PASSWORD',
  'SSH_PRIVATE_KEY',
  'SSH_KNOWN_HOSTS',
  'CA_CERTIFICATE',
  STATE_KEY_VARIABLE,
  ...PASSED_ON,
]
/** restic's variables that name a file or a program, which another node would not have. */
const REPLACED: ReadonlyMap<string, string> = new Map([
  ['RESTIC_REPOSITORY_FILE', 'RESTIC_REPOSITORY'],
  ['RESTIC_PASSWORD_FILE', 'RESTIC_PASSWORD'],
  ['RESTIC_PASSWORD_COMMAND', 'RESTIC_PASSWORD'],
  ['RESTIC_CACERT', 'CA_CERTIFICATE'],
])

/** @throws ShoalError `bad-backup-settings` */
export function decodeSettings(bytes: Uint8Array): string {
  const text = decodeText(bytes)
  if (typeof text !== 'string') throw badSettings(`line ${text.line}: ${text.message}`)
  return text
}

/**
 * Reads lines of NAME=VALUE with a shell's quoting, so that a shell can load the same file for restic. Nothing is
 * expanded. Errors never quote a value.
 * @throws ShoalError `bad-backup-settings`
 */
export function parseVariables(source: string): Variables {
  if (source.length > SETTINGS_BYTES_MAX) throw badSettings(`they are longer than ${SETTINGS_BYTES_MAX / 1024} KiB`)
  const variables: Record<string, string> = {}
  for (const { line, name, value } of shellVariables(source)) {
    if (name === undefined) throw badSettings(`line ${line} is not NAME=VALUE; put a value of several lines in quotes`)
    if (!KNOWN.includes(name)) throw badSettings(`line ${line}: ${unknownName(name)}`)
    if (value === undefined)
      throw badSettings(`line ${line}: the quotes of ${name} are not closed, or text follows them`)
    if (value.includes('\0')) throw badSettings(`line ${line}: ${name} contains a zero byte`)
    variables[name] = value
  }
  return variables
}

/** The inverse of parseVariables(). */
export function formatVariables(variables: Variables): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}='${value.replaceAll("'", "'\\''")}'\n`)
    .join('')
}

/** @throws ShoalError `bad-backup-settings` */
export function parseBackupSettings(text: string): BackupSettings {
  const variables = parseVariables(text)
  const required = (name: string, hint = ''): string => {
    const value = variables[name]?.trim() ?? ''
    if (value === '') throw badSettings(`${name} is missing${hint}`)
    return value
  }
  const repository = required('RESTIC_REPOSITORY')
  const place = parseRepository(repository)
  const passphrase = required('RESTIC_PASSWORD')
  // restic trims a password file but not the variable, so plain restic could not open the repository with these
  // settings.
  if (passphrase !== variables['RESTIC_PASSWORD']) throw badSettings('RESTIC_PASSWORD begins or ends with white space')
  // Without keys restic would use those of the node: its files, or its cloud's instance role.
  if (place.kind === 's3') for (const name of S3_VARIABLES.slice(0, 2)) required(name, ', which S3 needs')
  const isSftp = place.kind === 'sftp'
  const sshKey = isSftp ? required('SSH_PRIVATE_KEY', ', which SFTP needs') : ''
  if (isSftp && !sshKey.includes('PRIVATE KEY-----'))
    throw badSettings('SSH_PRIVATE_KEY must be the text of a private key, not a path or a public key')
  return {
    repository,
    place,
    passphrase,
    sshKey,
    knownHosts: isSftp ? required('SSH_KNOWN_HOSTS', ": SFTP needs the server's key, as ssh-keyscan prints it") : '',
    caCertificate: variables['CA_CERTIFICATE']?.trim() ?? '',
    environment: Object.fromEntries(Object.entries(variables).filter(([name]) => PASSED_ON.includes(name))),
  }
}

/** Validates settings, and removes STATE_KEY_VARIABLE. @throws ShoalError `bad-backup-settings` */
export function settingsForNodes(text: string): string {
  parseBackupSettings(text)
  const { [STATE_KEY_VARIABLE]: key, ...others } = parseVariables(text)
  return key === undefined ? text : formatVariables(others)
}

function unknownName(name: string): string {
  const replacement = REPLACED.get(name)
  return replacement === undefined
    ? `${name} is unknown; the names are ${KNOWN.join(', ')}`
    : `${name} is not supported, because nodes get only these settings; put the value itself in ${replacement}`
}

export interface SftpServer {
  readonly user: string
  readonly host: string
  readonly port: string
}

type RepositoryLocation = { readonly kind: 'folder' | 's3' } | { readonly kind: 'sftp'; readonly server: SftpServer }

/** Strict, because the user and the host become arguments of ssh. */
const USER = /^\w[\w.@+-]*$/
const HOST = /^(?:\w[\w.-]*|[\da-f]*:[\da-f:.]+)$/i
const SFTP_URL = /^sftp:\/\/([^/]+)@(?:\[([^\]]+)\]|([^/:@]+))(?::(\d{1,5}))?\/./
const SFTP_SHORT = /^sftp:([^:/]+)@([^:@]+):./

/**
 * Reads a repository in restic's syntax. Errors do not quote it, since a wrong one may contain a password.
 * @throws ShoalError `bad-backup-settings`
 */
export function parseRepository(text: string): RepositoryLocation {
  if (/^(?:local:)?\//.test(text)) return { kind: 'folder' }
  if (text.startsWith('sftp:')) return { kind: 'sftp', server: parseSftp(text) }
  if (/^s3:(?:https?:\/\/)?[^/@\s]+\/[^/]/.test(text)) return { kind: 's3' }
  if (text.startsWith('s3:'))
    throw badSettings('an S3 repository is written s3:https://HOST/BUCKET[/FOLDER], without a user or password')
  throw badSettings(
    'the repository must be an absolute path on the node, sftp:USER@HOST:FOLDER or s3:https://HOST/BUCKET',
  )
}

function parseSftp(text: string): SftpServer {
  const url = SFTP_URL.exec(text)
  const short = SFTP_SHORT.exec(text)
  const user = url?.[1] ?? short?.[1] ?? ''
  const host = url?.[2] ?? url?.[3] ?? short?.[2] ?? ''
  if (!USER.test(user) || !HOST.test(host))
    throw badSettings(
      'an SFTP repository is written sftp:USER@HOST:FOLDER or sftp://USER@HOST:PORT//FOLDER, without a password',
    )
  return { user, host, port: url?.[4] ?? '22' }
}

export function badSettings(reason: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-backup-settings', `invalid backup settings: ${reason}`)
}
