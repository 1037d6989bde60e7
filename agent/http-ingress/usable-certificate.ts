import { createPrivateKey, X509Certificate } from 'node:crypto'

const RSA_BITS_MIN = 2048

/** Whether HAProxy can load a certificate with its key in PEM. It would not start with one that it cannot. */
export function isUsableCertificate(pem: string): boolean {
  try {
    const key = createPrivateKey(pem)
    const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN
    return bits >= RSA_BITS_MIN && new X509Certificate(pem).checkPrivateKey(key)
  } catch {
    return false
  }
}
