import { readFileSync } from 'node:fs'
import type { ConnectionOptions } from 'node:tls'
import { messageOf } from '../../../src/base/errors.ts'
import { systemRoots } from '../../../src/system/system-roots.ts'
import { invalidLogOption } from './invalid-log-option.ts'

/** TLS to a log server. Files are on the host; empty for none. */
export interface LogTls {
  readonly caFile: string
  readonly certFile: string
  readonly keyFile: string
  readonly skipVerify: boolean
}

/** @throws `invalid-log-option` */
export async function tlsOptions(tls: LogTls): Promise<ConnectionOptions> {
  const extraAuthorities = tls.caFile === '' ? [] : [readOptionFile(tls.caFile, 'CA certificate')]
  return {
    rejectUnauthorized: !tls.skipVerify,
    ca: [await systemRoots(), ...extraAuthorities],
    ...(tls.certFile === '' && tls.keyFile === ''
      ? {}
      : { cert: readOptionFile(tls.certFile, 'X509 certificate'), key: readOptionFile(tls.keyFile, 'X509 key') }),
  }
}

/** @throws `invalid-log-option` */
export function readOptionFile(path: string, what: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'no such file or directory' : messageOf(error)
    throw invalidLogOption(`could not read ${what} ${JSON.stringify(path)}: open ${path}: ${reason}`)
  }
}
