import { execFileSync } from 'node:child_process'

/** A self-signed certificate for a host and its key, in PEM. */
export function certificatePair(host: string, ...key: readonly string[]): string {
  const algorithm = key.length > 0 ? key : ['ec', '-pkeyopt', 'ec_paramgen_curve:P-256']
  const names = ['-subj', `/CN=${host}`, '-addext', `subjectAltName=DNS:${host}`]
  const command = [
    'req',
    '-x509',
    '-nodes',
    '-days',
    '2',
    '-newkey',
    ...algorithm,
    ...names,
    '-keyout',
    '-',
    '-out',
    '-',
  ]
  return execFileSync('openssl', command, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
}
