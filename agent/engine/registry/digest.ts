import { createHash, type Hash } from 'node:crypto'

/** Digests in the algorithms of the OCI image specification. We create only SHA-256. */
export const DIGEST = /^(?:sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/

/** A hash with the algorithm of a given digest; SHA-256 by default. `digest()` is that of the bytes so far. */
export function digester(like = ''): { update(bytes: Uint8Array): unknown; digest(): string } {
  const algorithm = like.startsWith('sha512:') ? 'sha512' : 'sha256'
  const hash: Hash = createHash(algorithm)
  return { update: bytes => hash.update(bytes), digest: () => `${algorithm}:${hash.copy().digest('hex')}` }
}

export function digestOf(bytes: Uint8Array, like = ''): string {
  const hash = digester(like)
  hash.update(bytes)
  return hash.digest()
}

/** The digest without its algorithm, used as a file name. */
export function hexOf(digest: string): string {
  return digest.slice(digest.indexOf(':') + 1)
}
