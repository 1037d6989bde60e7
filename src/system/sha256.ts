import { createHash, type Hash } from 'node:crypto'

/** A hash for data that arrives in pieces. */
export function createSha256(): Hash {
  return createHash('sha256')
}

/** Text is hashed as UTF-8. */
export function sha256(data: string | Uint8Array): Buffer {
  return createSha256().update(data).digest()
}

export function sha256Hex(data: string | Uint8Array): string {
  return createSha256().update(data).digest('hex')
}

/** "sha256:…", as the OCI image specification names content. */
export function sha256Digest(data: string | Uint8Array): string {
  return `sha256:${sha256Hex(data)}`
}
