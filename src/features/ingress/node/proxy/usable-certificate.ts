import { createPrivateKey, X509Certificate } from 'node:crypto'

const RSA_BITS_MIN = 2048
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g

/**
 * The certificate, its chain and its key in a file, in plain PEM; undefined if they do not fit together. Whatever else
 * the file has is left out, since the text also goes over HAProxy's control socket.
 */
export function usableCertificate(text: string): string | undefined {
  try {
    const key = createPrivateKey(text)
    const chain = (text.match(CERTIFICATE) ?? []).map(pem => new X509Certificate(pem))
    const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN
    if (bits < RSA_BITS_MIN || chain[0]?.checkPrivateKey(key) !== true) return undefined
    return [...chain, key.export({ type: 'pkcs8', format: 'pem' })].map(part => part.toString()).join('')
  } catch {
    return undefined
  }
}
