import { createPrivateKey, createPublicKey, sign, verify, X509Certificate } from 'node:crypto'
import type { HeldCertificate } from '../api/generated/ca.ts'
import { ShoalError } from '../base/errors.ts'
import { keyDigest } from './authority.ts'
import { readNodeCertificate, type NodeCertificate } from './node-certificate.ts'
import { splitPemCertificates } from './pem.ts'

/**
 * Proof of possession of a certificate's key, by a signature over the new request. Works without a TLS connection, for
 * example with an expired certificate.
 */
export function proveKeyPossession(
  { certPem, keyPem }: { readonly certPem: string; readonly keyPem: string },
  csrPem: string,
): HeldCertificate {
  return {
    certPem: new TextEncoder().encode(splitPemCertificates(certPem)[0] ?? ''),
    signature: Uint8Array.from(sign('sha256', Buffer.from(csrPem), createPrivateKey(keyPem))),
  }
}

/**
 * Verifies a proof of possession, and returns the certificate's identity and key digest. Does not check the issuer or
 * the expiry.
 * @throws ShoalError `certificate-not-held` (unauthenticated), `malformed-certificate`, `not-a-node-certificate`
 */
export function verifyKeyPossession(
  { certPem, signature }: HeldCertificate,
  csrPem: string,
): { readonly node: NodeCertificate; readonly certPem: string; readonly keyDigest: Uint8Array } {
  const text = new TextDecoder().decode(certPem)
  const node = readNodeCertificate(text)
  const { publicKey } = new X509Certificate(text)
  if (publicKey.asymmetricKeyType !== 'ec' || !verify('sha256', Buffer.from(csrPem), publicKey, signature))
    throw new ShoalError(
      'unauthenticated',
      'certificate-not-held',
      'the caller shows a certificate whose key it does not have',
    )
  return { node, certPem: text, keyDigest: keyDigest(spki(publicKey)) }
}

function spki(key: ReturnType<typeof createPublicKey>): Uint8Array {
  return Uint8Array.from(key.export({ type: 'spki', format: 'der' }))
}
