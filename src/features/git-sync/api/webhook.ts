import { ShoalError } from '../../../base/errors.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { createHmacSha256, sha256 } from '../../../system/sha256.ts'

/** GitHub's limit. */
const BODY_BYTES_MAX = 25 * 2 ** 20
/** Of Standard Webhooks, whose key is the base64 after it. The others take the whole text as their key. */
export const SECRET_PREFIX = 'whsec_'
/** GitHub's, with `sha256=` before the digits; Gitea's and Forgejo's; Bitbucket's, in which GitHub has SHA-1. */
const HEX_HEADERS = ['x-hub-signature-256', 'x-gitea-signature', 'x-forgejo-signature', 'x-hub-signature']

type Delivery = Pick<ApiRequest, 'header'> & { readonly body: AsyncIterable<Uint8Array> }

/**
 * Whether a forge that has the secret has sent this. The body is only hashed. Its age is not checked, since a repeated
 * delivery only causes a look at the branch.
 * @throws ShoalError `body-too-large`
 */
export async function hasValidSignature(delivery: Delivery, secret: string): Promise<boolean> {
  if (secret === '') return false
  const header = (name: string): string => delivery.header(name) ?? ''
  const standard = header('webhook-signature')
  if (standard !== '') {
    const hmac = createHmacSha256(Buffer.from(secret.slice(SECRET_PREFIX.length), 'base64'))
    const digest = await digestOf(delivery, hmac.update(`${header('webhook-id')}.${header('webhook-timestamp')}.`))
    return standard.split(' ').some(each => timingSafeEquals(each, `v1,${digest.toString('base64')}`))
  }
  const hex = HEX_HEADERS.map(header).find(value => value !== '')
  if (hex === undefined) return timingSafeEquals(header('x-gitlab-token'), secret)
  const digest = await digestOf(delivery, createHmacSha256(Buffer.from(secret)))
  return timingSafeEquals(hex.replace(/^sha256=/, '').toLowerCase(), digest.toString('hex'))
}

async function digestOf({ body }: Delivery, hmac: ReturnType<typeof createHmacSha256>): Promise<Buffer> {
  let bytes = 0
  for await (const chunk of body) {
    if ((bytes += chunk.length) > BODY_BYTES_MAX)
      throw new ShoalError('invalid-argument', 'body-too-large', `a webhook's body has at most ${BODY_BYTES_MAX} bytes`)
    hmac.update(chunk)
  }
  return hmac.digest()
}

/** The time that it takes says nothing about the secret. */
function timingSafeEquals(given: string, expected: string): boolean {
  return sha256(given).equals(sha256(expected))
}
