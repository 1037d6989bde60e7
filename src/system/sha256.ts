import { createHash, createHmac, hash, type Hash } from 'node:crypto'

export function createSha256(): Hash {
  return createHash('sha256')
}

/** Text is hashed as UTF-8. The one-shot API avoids a Hash object, which would outlive V8's young generation. */
export function sha256(data: string | Uint8Array): Buffer {
  return hash('sha256', data, 'buffer')
}

export function hmacSha256(key: Uint8Array, data: string): Buffer {
  return createHmac('sha256', key).update(data).digest()
}

export function createHmacSha256(key: Uint8Array): ReturnType<typeof createHmac> {
  return createHmac('sha256', key)
}

export function sha256Hex(data: string | Uint8Array): string {
  return hash('sha256', data)
}

export async function sha256OfStream(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const digest = createSha256()
  for await (const chunk of chunks) digest.update(chunk)
  return digest.digest('hex')
}

/** "sha256:…", as the OCI image specification names content. */
export function sha256Digest(data: string | Uint8Array): string {
  return `sha256:${sha256Hex(data)}`
}
