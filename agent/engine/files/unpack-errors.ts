import { isDiskFull, messageOf, ShoalError } from '../../../src/base/errors.ts'
import { diskFull } from '../../disk/durable-file.ts'

/** Unpack errors by kind. The kind comes from unpackTar(), or is the first word that agent/trees/refuse.c prints. */
const REFUSALS: Readonly<Record<string, (text: string, cause?: unknown) => ShoalError>> = {
  outside: name =>
    new ShoalError(
      'invalid-argument',
      'path-outside',
      `${JSON.stringify(name)} in the archive is outside of where it is unpacked`,
    ),
  'in-the-way': text => new ShoalError('invalid-argument', 'file-in-the-way', text),
  'read-only': () => new ShoalError('permission-denied', 'read-only-mount', 'mounted volume is marked read-only'),
  'disk-full': (path, cause) => diskFull(path, cause),
  'unmapped-id': text => new ShoalError('invalid-argument', 'unmapped-id', text),
  'unmapped-root': (_path, cause) =>
    new ShoalError(
      'not-implemented',
      'not-supported',
      'a tmpfs of a container with a user namespace takes files only from inside: ' +
        'use "docker exec -i CONTAINER tar -x"',
      { cause },
    ),
  malformed: (text, cause) =>
    new ShoalError('invalid-argument', 'malformed-archive', `error processing tar file: ${text}`, { cause }),
}

export function refusal(kind: string, text: string, cause?: unknown): ShoalError {
  return REFUSALS[kind]?.(text, cause) ?? new ShoalError('internal', 'unpack-failed', `unpacking: ${kind} ${text}`)
}

/** Converts an error of a system call or of the tar parser. */
export function unpackError(error: unknown): ShoalError {
  if (error instanceof ShoalError) return error
  const { code, path = '' } = error as NodeJS.ErrnoException
  if (isDiskFull(error)) return refusal('disk-full', path, error)
  if (code === 'EOVERFLOW') return refusal('unmapped-root', path, error)
  const text = messageOf(error)
  return refusal('malformed', text === 'Unexpected end of data' ? 'unexpected EOF' : text, error)
}
