import { readFile } from 'node:fs/promises'
import { rootCertificates } from 'node:tls'

/** Certificate bundles of distributions, with the administrator's additions. The first existing one applies. */
const ROOT_BUNDLES: readonly string[] = [
  '/etc/ssl/certs/ca-certificates.crt', // Debian, Ubuntu, Arch, Gentoo, Alpine
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem', // Fedora, Red Hat
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem', // openSUSE
  '/etc/ssl/cert.pem',
]

/** The CA certificates that outgoing connections trust, in PEM. Read on each call, so adding one needs no restart. */
export async function systemRoots(paths = ROOT_BUNDLES): Promise<string> {
  const added = ['SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'].flatMap(name => process.env[name] || [])
  const bundles = await Promise.all([hostRoots(paths), ...added.map(path => readFile(path, 'utf8').catch(() => ''))])
  return bundles.join('\n')
}

/** The host's CA bundle, or Node's built-in roots if there is none. */
async function hostRoots(paths: readonly string[]): Promise<string> {
  for (const path of paths) {
    const text = await readFile(path, 'utf8').catch(() => '')
    if (text !== '') return text
  }
  return rootCertificates.join('\n')
}
