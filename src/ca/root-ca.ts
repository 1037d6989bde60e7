import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto'
import { Certificate } from '@peculiar/asn1-x509'
import { ShoalError } from '../base/errors.ts'
import { toBase36 } from '../base/ids.ts'
import type { Random } from '../base/random.ts'
import { sha256 } from '../system/sha256.ts'
import { fromDer, toDer } from './asn1.ts'
import { encodeName, issueCertificate, signatureAlgorithm, subjectKeyIdOf } from './certificate.ts'
import { splitPemCertificates } from './pem.ts'

/**
 * A root certificate with its private key, which is empty when an external authority has it. The key never leaves the
 * replicated store.
 */
export interface RootCaKeyPair {
  readonly certPem: string
  readonly keyPem: string
}

export const ROOT_CA_NAME = 'swarm-ca'
const YEAR_MS = 365 * 24 * 3_600_000
const ROOT_VALIDITY_MS = 20 * YEAR_MS
/** Certificates are backdated, so that a node whose clock is behind accepts them. */
export const BACKDATE_MS = 3_600_000
/** Digits of a digest in a join token. */
const DIGEST_WIDTH = 50

/** A new self-signed root: ECDSA P-256, CN swarm-ca, 20 years. */
export function createRootCa(options: { readonly nowMs: number; readonly random: Random }): RootCaKeyPair {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const name = encodeName({ commonName: ROOT_CA_NAME })
  const certPem = issueCertificate({
    subjectName: name,
    issuerName: name,
    publicKey: Uint8Array.from(publicKey.export({ type: 'spki', format: 'der' })),
    issuerKey: privateKey,
    // A node can replace its own certificate to suit a clock that is far behind, but not the root.
    notBeforeMs: Math.max(0, options.nowMs - ROOT_VALIDITY_MS),
    notAfterMs: options.nowMs + ROOT_VALIDITY_MS,
    isAuthority: true,
    dnsNames: [],
    random: options.random,
  })
  return { certPem, keyPem: privateKey.export({ type: 'sec1', format: 'pem' }).toString() }
}

/**
 * Reads a root certificate from a user, and normalizes its line ends. Without a key, external authorities sign with it.
 * @throws ShoalError `bad-root-certificate` (invalid-argument), `malformed-certificate`, `unsupported-key`
 */
export function readRootCa(given: RootCaKeyPair, nowMs: number): RootCaKeyPair {
  const certificates = splitPemCertificates(given.certPem)
  const [certPem = ''] = certificates
  if (certificates.length > 1) throw badRoot('there is more than one certificate in it')
  const certificate = new X509Certificate(certPem)
  if (!certificate.ca) throw badRoot('it may not sign others (CA:TRUE is missing)')
  if (Date.parse(certificate.validTo) < nowMs + YEAR_MS) throw badRoot('it has to be valid for another year at least')
  if (given.keyPem === '') return { certPem, keyPem: '' }
  const key = privateKey(given.keyPem)
  if (!certificate.checkPrivateKey(key)) throw badRoot('the key is not its own')
  signatureAlgorithm(key)
  return { certPem, keyPem: key.export({ type: 'pkcs8', format: 'pem' }).toString() }
}

/** Whether two roots have the same key. */
export function haveSameKey(one: string, other: string): boolean {
  return new X509Certificate(one).publicKey.equals(new X509Certificate(other).publicKey)
}

function privateKey(pem: string): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(pem)
  } catch (cause) {
    throw badRoot('its key cannot be read; it has to be PEM without a passphrase', cause)
  }
}

function badRoot(why: string, cause?: unknown): ShoalError {
  return new ShoalError('invalid-argument', 'bad-root-certificate', `the root certificate is refused: ${why}`, {
    cause,
  })
}

/**
 * Cross-signs another root's key with `signer`, so that nodes which trust only `signer` accept certificates of the
 * other root.
 */
export function crossSign(
  rootCertPem: string,
  signer: RootCaKeyPair,
  { nowMs, random }: { readonly nowMs: number; readonly random: Random },
): string {
  const [root, issuer] = [new X509Certificate(rootCertPem), new X509Certificate(signer.certPem)]
  const [rootParts, issuerParts] = [fromDer(root.raw, Certificate), fromDer(issuer.raw, Certificate)]
  return issueCertificate({
    subjectName: toDer(rootParts.tbsCertificate.subject),
    subjectKeyId: subjectKeyIdOf(rootParts),
    issuerName: toDer(issuerParts.tbsCertificate.subject),
    issuerKeyId: subjectKeyIdOf(issuerParts),
    publicKey: Uint8Array.from(root.publicKey.export({ type: 'spki', format: 'der' })),
    issuerKey: createPrivateKey(signer.keyPem),
    notBeforeMs: nowMs - BACKDATE_MS,
    notAfterMs: Math.min(Date.parse(root.validTo), Date.parse(issuer.validTo)),
    isAuthority: true,
    dnsNames: [],
    random,
  })
}

/** The digest that join tokens carry: SHA-256 of the root's PEM text, 50 digits of base 36. */
export function rootDigest(certPem: string): string {
  return toBase36(Uint8Array.from(sha256(`${certPem.trim()}\n`)), DIGEST_WIDTH)
}
