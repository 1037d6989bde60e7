import { ShoalError } from '../../../base/errors.ts'

export interface SftpServer {
  readonly user: string
  readonly host: string
  readonly port: string
}

export type RepositoryLocation =
  | { readonly kind: 'folder' | 's3' }
  | { readonly kind: 'sftp'; readonly server: SftpServer }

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
