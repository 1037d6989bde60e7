import { readFile } from 'node:fs/promises'
import { rootCertificates } from 'node:tls'

/** Certificate bundles of distributions, with the administrator's additions. The first existing one applies. */
export const ROOT_BUNDLES: readonly string[] = [
  '/etc/ssl/certs/ca-certificates.crt', // Debian, Ubuntu, Arch, Gentoo, Alpine
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem', // Fedora, Red Hat
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem', // openSUSE
  '/etc/ssl/cert.pem',
]

/** The host's certificate authorities in PEM; Node's own if the host has none. */
export async function systemRoots(paths = ROOT_BUNDLES): Promise<string> {
  for (const path of paths) {
    const text = await readFile(path, 'utf8').catch(() => '')
    if (text !== '') return text
  }
  return rootCertificates.join('\n')
}
