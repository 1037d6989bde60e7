import type { ErrorCode } from './error-code.ts'

/** Kinds of errors. HTTP and gRPC each map them to their status codes in one file. */
export const ERROR_KINDS = [
  'invalid-argument',
  'not-found',
  'already-exists',
  'failed-precondition',
  'permission-denied',
  'unauthenticated',
  'resource-exhausted',
  'unavailable',
  'not-implemented',
  'deadline-exceeded',
  'cancelled',
  'conflict',
  'not-modified',
  'unknown',
  'internal',
] as const
export type ErrorKind = (typeof ERROR_KINDS)[number]

/**
 * The error class of the project. `code` is stable and documented in errors.md (a test compares both); `message` says
 * what happened, to which object, and what to do next.
 */
export class ShoalError extends Error {
  override readonly name = 'ShoalError'
  readonly kind: ErrorKind
  readonly code: ErrorCode
  constructor(kind: ErrorKind, code: ErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.kind = kind
    this.code = code
  }
}

/** The message of anything that was thrown. For a full disk it says what to do. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return isDiskFull(error) ? diskFullMessage((error as { readonly path?: string }).path) : error.message
}

/** Whether a write failed for lack of disk space or quota. */
export function isDiskFull(error: unknown): boolean {
  const { code } = error as { readonly code?: string }
  return error instanceof Error && (code === 'ENOSPC' || code === 'EDQUOT')
}

/** Docker's message for a full disk, and what to do. */
export function diskFullMessage(path?: string): string {
  // Strips /proc/self/fd/N/, by which files below an open directory are addressed.
  const what = path?.replace(/^\/proc\/self\/fd\/\d+\//, '').replace(/\.new$/, '')
  return (
    `no space left on device${what === undefined || what === '' ? '' : `: ${what} cannot be written`}; make room ` +
    '(df and df -i show whether bytes or inodes are short; docker system prune) and try again'
  )
}

/** True for a ShoalError with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof ShoalError && codes.includes(error.code)
}

/** Ends an exhaustive switch. */
export function assertNever(value: never): never {
  throw new ShoalError('internal', 'unexpected-value', `unexpected value ${JSON.stringify(value)}`)
}

/** Adds the object's name to errors of `work`. */
export function withErrorPrefix<T>(what: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof ShoalError) || error.message.startsWith(`${what}: `)) throw error
    throw new ShoalError(error.kind, error.code, `${what}: ${error.message}`, { cause: error })
  }
}
