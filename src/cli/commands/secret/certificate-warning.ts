import { validityFault } from '../../../api/swarm/http/certificate-validity.ts'
import { certificateDates } from '../../../platform/certificates/certificate-dates.ts'

/** A warning if a secret holds a private key and a certificate that is not currently valid. @param data in base64 */
export function certificateWarning(data: string, nowMs: number): string | undefined {
  const pem = Buffer.from(data, 'base64').toString()
  const dates = pem.includes('PRIVATE KEY-----') ? certificateDates(pem) : undefined
  const fault = dates && validityFault(dates, nowMs)
  return fault && `Warning: the certificate in this secret ${fault}`
}
