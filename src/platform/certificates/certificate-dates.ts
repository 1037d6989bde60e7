import { X509Certificate } from 'node:crypto'

/** The validity period of the first certificate in the PEM text; undefined if there is none. */
export function certificateDates(
  pem: string,
): { readonly notBeforeMs: number; readonly notAfterMs: number } | undefined {
  try {
    const { validFrom, validTo } = new X509Certificate(pem)
    return { notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) }
  } catch {
    return undefined
  }
}
