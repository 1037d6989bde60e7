import { getSystemErrorMap } from 'node:util'
import { messageOf } from '../base/errors.ts'

const FILE_CALLS = new Set(['open', 'read', 'write', 'close', 'fsync', 'rename'])
/** Codes of read and write errors that come from the network connection, not from the file. */
const NETWORK_CODES = new Set(['ECONNRESET', 'ETIMEDOUT', 'EHOSTUNREACH'])

/** The message of an error. Those of the file system read as in the docker CLI: "open a.tar: permission denied". */
export function explainFileError(error: unknown): string {
  const { errno = 0, syscall, path } = (error ?? {}) as NodeJS.ErrnoException
  const reason = getSystemErrorMap().get(errno)
  if (syscall === undefined || path === undefined || reason === undefined) return messageOf(error)
  return `${syscall} ${path}: ${reason[0] === 'EISDIR' ? 'is a directory' : reason[1]}`
}

/** Sets the user's path on a file system error, which otherwise has no path or that of a temporary file. */
export function withPath(error: unknown, path: string): unknown {
  const { syscall = '', code = '' } = (error ?? {}) as NodeJS.ErrnoException
  if (!FILE_CALLS.has(syscall) || NETWORK_CODES.has(code)) return error
  const named = Object.assign(error as Error, { path })
  named.message = explainFileError(named)
  return named
}

/** The code of a failed system call, such as "ENOENT"; empty for other errors. */
export function errnoOf(error: unknown): string {
  return (error as NodeJS.ErrnoException | undefined)?.code ?? ''
}
