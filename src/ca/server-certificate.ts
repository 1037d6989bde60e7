import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { messageOf } from '../base/errors.ts'
import { splitPemCertificates } from './pem.ts'

const RSA_BITS_MIN = 2048

/**
 * Why a file cannot serve these host names; undefined when it can. It must have the certificate, then its chain, and
 * the certificate's key, all in PEM.
 * @param hosts may have wildcards, which need a certificate with the same one
 */
export function serverCertificateFault(pem: string, hosts: readonly string[]): string | undefined {
  const certificate = firstCertificate(pem)
  if (certificate === undefined)
    return 'it has no certificate; it must be PEM with the certificate, its chain and its key'
  const key = privateKey(pem)
  if (key === undefined) return 'it has no key that can be read; add the key in PEM, without a passphrase'
  if ((key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN) < RSA_BITS_MIN)
    return `its RSA key is shorter than ${RSA_BITS_MIN} bits, which browsers refuse`
  if (!certificate.checkPrivateKey(key))
    return 'its key does not belong to its first certificate; the chain must follow the certificate'
  const refusal = refusalOfOpenSsl(pem)
  if (refusal !== undefined) return `OpenSSL refuses it or its chain: ${refusal}`
  const uncoveredHost = hosts.find(
    host => certificate.checkHost(host.replace('*', 'any'), { subject: 'never' }) === undefined,
  )
  if (uncoveredHost === undefined) return undefined
  const names = certificate.subjectAltName?.replaceAll('DNS:', '') ?? 'no name'
  return `its certificate is not for ${uncoveredHost}, but for ${names}`
}

/** The validity period of a PEM file that has a certificate and a private key; undefined for other files. */
export function serverCertificateValidity(
  pem: string,
): { readonly notBeforeMs: number; readonly notAfterMs: number } | undefined {
  const certificate = /^-----BEGIN [A-Z ]*PRIVATE KEY-----/m.test(pem) ? firstCertificate(pem) : undefined
  if (certificate === undefined) return undefined
  return { notBeforeMs: Date.parse(certificate.validFrom), notAfterMs: Date.parse(certificate.validTo) }
}

/** OpenSSL's error for the file at Debian's security level, which bans SHA-1 and short keys in the whole chain. */
function refusalOfOpenSsl(pem: string): string | undefined {
  try {
    createSecureContext({ cert: splitPemCertificates(pem).join(''), key: pem, ciphers: 'DEFAULT:@SECLEVEL=2' })
    return undefined
  } catch (error) {
    return messageOf(error).replace(/^error:.*::/, '')
  }
}

function firstCertificate(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(splitPemCertificates(pem)[0] ?? '')
  } catch {
    return undefined
  }
}

function privateKey(pem: string): ReturnType<typeof createPrivateKey> | undefined {
  try {
    return createPrivateKey(pem)
  } catch {
    return undefined
  }
}
