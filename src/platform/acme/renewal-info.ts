import { X509Certificate } from 'node:crypto'
import { AsnConvert } from '@peculiar/asn1-schema'
import { AuthorityKeyIdentifier, Certificate, id_ce_authorityKeyIdentifier } from '@peculiar/asn1-x509'
import { CertificateRefusal, type RenewalInfo } from '../../base/certificate-authority.ts'
import type { AcmeLibrary } from './acme-library.ts'
import { retryAfterMsOf } from '../../base/retry-after.ts'

interface RenewalInfoResponse {
  readonly suggestedWindow?: { readonly start?: string; readonly end?: string }
  readonly explanationURL?: string
}

/** The id of the first certificate in PEM; undefined if it does not name its issuer's key. */
export function certificateIdOf(pem: string): string | undefined {
  const { extensions, serialNumber } = AsnConvert.parse(new X509Certificate(pem).raw, Certificate).tbsCertificate
  const extension = extensions?.find(({ extnID }) => extnID === id_ce_authorityKeyIdentifier)
  const key = extension && AsnConvert.parse(extension.extnValue, AuthorityKeyIdentifier).keyIdentifier
  return key && [key.buffer, serialNumber].map(bytes => Buffer.from(bytes).toString('base64url')).join('.')
}

/** Fetches a certificate's ACME Renewal Information (RFC 9773). @param url `renewalInfo` of the directory */
export async function fetchRenewalInfo(
  { axios }: AcmeLibrary,
  url: string,
  certificateId: string,
  { nowMs, signal }: { readonly nowMs: number; readonly signal: AbortSignal },
): Promise<RenewalInfo> {
  const { data, headers } = await axios.get<RenewalInfoResponse | null>(`${url.replace(/\/$/, '')}/${certificateId}`, {
    signal,
    validateStatus: null,
  })
  const startMs = Date.parse(data?.suggestedWindow?.start ?? '')
  const endMs = Date.parse(data?.suggestedWindow?.end ?? '')
  if (!(startMs < endMs)) throw new CertificateRefusal('the authority suggests no valid renewal window')
  const retryAfterMs = retryAfterMsOf(headers['retry-after'], nowMs)
  return { startMs, endMs, retryAfterMs, explanationUrl: data?.explanationURL }
}
