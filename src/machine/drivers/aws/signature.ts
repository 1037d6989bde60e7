import { createHmac } from 'node:crypto'
import { sha256Hex } from '../../../system/sha256.ts'

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
}

export interface SignedPost {
  readonly path: string
  /** The headers to sign, with lower-case names. `host` and `x-amz-date` are required. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

const hmac = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest()

/** The Authorization header (Signature Version 4) of a POST without a query string. */
export function signPost(
  { path, headers, body }: SignedPost,
  region: string,
  credentials: AwsCredentials,
  service = 'ec2',
): string {
  const time = headers['x-amz-date'] ?? ''
  const scope = [time.slice(0, 8), region, service, 'aws4_request']
  const names = Object.keys(headers).sort()
  const lines = names.map(name => `${name}:${headers[name]?.trim().replace(/\s+/g, ' ')}`)
  const canonical = ['POST', path, '', ...lines, '', names.join(';'), sha256Hex(body)].join('\n')
  const key = scope.reduce(hmac, Buffer.from(`AWS4${credentials.secretAccessKey}`))
  const signature = hmac(key, ['AWS4-HMAC-SHA256', time, scope.join('/'), sha256Hex(canonical)].join('\n'))
  return (
    `AWS4-HMAC-SHA256 Credential=${credentials.accessKeyId}/${scope.join('/')}, ` +
    `SignedHeaders=${names.join(';')}, Signature=${signature.toString('hex')}`
  )
}
