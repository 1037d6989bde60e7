import { createPrivateKey, X509Certificate } from 'node:crypto'
import { Certificate, id_ce_basicConstraints } from '@peculiar/asn1-x509'
import type { ExternalCa } from '../api/generated/specs.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import type { RpcIdentity } from '../base/rpc.ts'
import type { SecurePost } from '../base/secure-post.ts'
import { fromDer, toDer } from './asn1.ts'
import { requestFor } from './certificate-request.ts'
import { isIssuedBy, namesOf, readNodeCertificate } from './node-certificate.ts'
import { splitPemCertificates } from './pem.ts'
import type { RootCaKeyPair } from './root-ca.ts'

/** The cfssl profile for CA certificates, the same as Docker's. */
const AUTHORITY_PROFILE = 'CA'

/** External CA servers that sign with one root, tried in this order. */
export interface ExternalAuthority {
  readonly urls: readonly string[]
  readonly rootCertPem: string
}

/**
 * The external CAs in the cluster's settings that sign for this root. One without a certificate is for the cluster's
 * own root.
 */
export function externalAuthorityOf(
  externalCas: readonly ExternalCa[],
  rootCertPem: string,
  clusterRootPem: string,
): ExternalAuthority | undefined {
  const urls = externalCas
    .filter(({ caCertPem }) => samePem(caCertPem === '' ? clusterRootPem : caCertPem, rootCertPem))
    .map(({ url }) => url)
  return urls.length === 0 ? undefined : { urls, rootCertPem }
}

/** Whether two PEM texts have the same certificates. */
export function samePem(one: string, other: string): boolean {
  return splitPemCertificates(one).join('') === splitPemCertificates(other).join('')
}

/**
 * Requests a node certificate from an external CA through cfssl's API.
 * @throws ShoalError `external-ca-failed` (unavailable)
 */
export async function signExternally(
  post: SecurePost,
  authority: ExternalAuthority,
  { csrPem, identity }: { readonly csrPem: string; readonly identity: RpcIdentity },
): Promise<string> {
  const { unit, dnsNames } = namesOf(identity)
  const certPem = await requestSignature(post, authority, {
    certificate_request: csrPem,
    hosts: dnsNames,
    subject: { CN: identity.nodeId, names: [{ OU: unit, O: identity.clusterId }] },
  })
  const signed = readNodeCertificate(certPem)
  const isAsAsked =
    signed.nodeId === identity.nodeId && signed.role === identity.role && signed.clusterId === identity.clusterId
  if (!isAsAsked || !isIssuedBy(certPem, authority.rootCertPem))
    throw failed(`${authority.urls[0]} signed another certificate than was asked for`)
  return certPem
}

/**
 * Requests a cross-signed certificate for the next root's key from the current root's external CA.
 * @throws ShoalError `external-ca-failed` (unavailable)
 */
export async function crossSignExternally(
  post: SecurePost,
  authority: ExternalAuthority,
  root: RootCaKeyPair,
): Promise<string> {
  const certificate = new X509Certificate(root.certPem)
  const { subject, extensions = [] } = fromDer(certificate.raw, Certificate).tbsCertificate
  const names = new Map(certificate.subject.split('\n').map(line => line.split('=', 2) as [string, string]))
  const certPem = await requestSignature(post, authority, {
    certificate_request: requestFor(createPrivateKey(root.keyPem), toDer(subject)),
    subject: { CN: names.get('CN') ?? '', names: [{ OU: names.get('OU'), O: names.get('O') }] },
    profile: AUTHORITY_PROFILE,
    // cfssl ignores all extensions of a request except names.
    extensions: extensions
      .filter(({ extnID }) => extnID === id_ce_basicConstraints)
      .map(({ extnID, critical, extnValue }) => ({
        id: extnID,
        critical,
        value: Buffer.from(extnValue.buffer).toString('hex'),
      })),
  })
  const signed = new X509Certificate(certPem)
  if (!signed.ca || !isIssuedBy(certPem, authority.rootCertPem) || signed.subject !== certificate.subject)
    throw failed(
      `${authority.urls[0]} did not certify the new root: its profile "${AUTHORITY_PROFILE}" has to allow ` +
        'certificates that sign others (is_ca)',
    )
  return certPem
}

/**
 * Checks that one of the servers answers with a TLS certificate from its own root.
 * @throws ShoalError `external-ca-failed` (unavailable)
 */
export async function checkExternalCaReachable(
  post: SecurePost,
  { urls, rootCertPem }: ExternalAuthority,
): Promise<void> {
  await firstSuccess(urls, async url => {
    // Any response counts: cfssl rejects an empty request.
    await post({ url, body: '{}', trustedPem: rootCertPem })
  })
}

/** The first certificate that one of the servers returns. */
async function requestSignature(
  post: SecurePost,
  { urls, rootCertPem }: ExternalAuthority,
  request: object,
): Promise<string> {
  return firstSuccess(urls, async url => {
    const { status, body } = await post({ url, body: JSON.stringify(request), trustedPem: rootCertPem })
    return certificateIn(url, status, body)
  })
}

async function firstSuccess<T>(urls: readonly string[], ask: (url: string) => Promise<T>): Promise<T> {
  let last: unknown
  for (const url of urls) {
    try {
      return await ask(url)
    } catch (error) {
      last = error
    }
  }
  throw last instanceof ShoalError && last.code === 'external-ca-failed' ? last : failed(messageOf(last), last)
}

/** Parses cfssl's response: {"success": true, "result": {"certificate": PEM}, "errors": [{"code", "message"}]} */
function certificateIn(url: string, status: number, body: string): string {
  let answer: unknown
  try {
    answer = JSON.parse(body)
  } catch {
    answer = undefined
  }
  const { success, result, errors } = (answer ?? {}) as {
    readonly success?: unknown
    readonly result?: { readonly certificate?: unknown } | null
    readonly errors?: readonly { readonly message?: unknown }[] | null
  }
  const certificate = result?.certificate
  if (success === true && typeof certificate === 'string') return splitPemCertificates(certificate).join('')
  const reasons = (errors ?? []).map(({ message }) => String(message)).join('; ')
  throw failed(`${url} signed nothing: ${reasons || `status ${status}`}`)
}

function failed(why: string, cause?: unknown): ShoalError {
  return new ShoalError('unavailable', 'external-ca-failed', `the external certificate authority: ${why}`, { cause })
}
