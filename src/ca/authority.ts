import type { RootCa } from '../api/generated/objects.ts'
import { sha256 } from '../system/sha256.ts'
import { issuerInfo } from './node-certificate.ts'
import type { RootCaKeyPair } from './root-ca.ts'

/** The signing root of a cluster, and the roots that its nodes trust. */
export interface Authority {
  /** The signing root. Its key is empty if only external authorities hold it. */
  readonly root: RootCaKeyPair
  /**
   * The cross-signed certificate of the new root, appended to each certificate for nodes that do not trust that root
   * yet. Empty outside a root rotation.
   */
  readonly chainPem: string
  /** The cluster's root, then its successor during a rotation. */
  readonly trustedPem: string
}

/** During a root rotation the new root signs, and both are trusted. */
export function authorityOf({ certPem, keyPem, rotation }: RootCa): Authority {
  const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
  return rotation === undefined
    ? { root: { certPem: text(certPem), keyPem: text(keyPem) }, chainPem: '', trustedPem: text(certPem) }
    : {
        root: { certPem: text(rotation.certPem), keyPem: text(rotation.keyPem) },
        chainPem: text(rotation.crossSignedCertPem),
        trustedPem: text(certPem) + text(rotation.certPem),
      }
}

/** Identifies a public key (DER SubjectPublicKeyInfo) in the cluster's state: its SHA-256. */
export function keyDigest(publicKey: Uint8Array): Uint8Array {
  return Uint8Array.from(sha256(publicKey))
}

/** Key digest of the signing root. */
export function signerDigest(rootCa: RootCa): Uint8Array {
  return keyDigest(issuerInfo(authorityOf(rootCa).root.certPem).publicKey)
}
