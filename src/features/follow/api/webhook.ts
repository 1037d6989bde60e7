import { ShoalError } from '../../../base/errors.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { createHmacSha256, sha256 } from '../../../system/sha256.ts'

/** Maximum size of a webhook payload; the same as GitHub's limit. */
const BODY_BYTES_MAX = 25 * 2 ** 20
/**
 * Prefix of secrets in the Standard Webhooks scheme, whose HMAC key is the base64 after the prefix. The other schemes
 * use the whole secret as the key.
 */
export const SECRET_PREFIX = 'whsec_'
/**
 * Headers with a hex HMAC, in order: GitHub's (prefixed with `sha256=`), Gitea's, Forgejo's and Bitbucket's.
 * Bitbucket's comes last, because GitHub sends a SHA-1 signature under the same name.
 */
const HEX_SIGNATURE_HEADERS = ['x-hub-signature-256', 'x-gitea-signature', 'x-forgejo-signature', 'x-hub-signature']

type WebhookRequest = Pick<ApiRequest, 'header'> & { readonly body: AsyncIterable<Uint8Array> }

/**
 * Whether the sender of a webhook knows the secret. The body is hashed, never parsed. The timestamp is not checked,
 * since a replayed delivery only triggers a poll of the branch.
 * @throws ShoalError `body-too-large`
 */
export async function hasValidSignature(delivery: WebhookRequest, secret: string): Promise<boolean> {
  if (secret === '') return false
  const header = (name: string): string => delivery.header(name) ?? ''
  const standard = header('webhook-signature')
  if (standard !== '') {
    const hmac = createHmacSha256(Buffer.from(secret.slice(SECRET_PREFIX.length), 'base64'))
    const digest = await hmacOfBody(delivery, hmac.update(`${header('webhook-id')}.${header('webhook-timestamp')}.`))
    return standard.split(' ').some(each => timingSafeEquals(each, `v1,${digest.toString('base64')}`))
  }
  const hex = HEX_SIGNATURE_HEADERS.map(header).find(value => value !== '')
  if (hex === undefined) return timingSafeEquals(header('x-gitlab-token'), secret)
  const digest = await hmacOfBody(delivery, createHmacSha256(Buffer.from(secret)))
  return timingSafeEquals(hex.replace(/^sha256=/, '').toLowerCase(), digest.toString('hex'))
}

async function hmacOfBody({ body }: WebhookRequest, hmac: ReturnType<typeof createHmacSha256>): Promise<Buffer> {
  let bytes = 0
  for await (const chunk of body) {
    if ((bytes += chunk.length) > BODY_BYTES_MAX)
      throw new ShoalError('invalid-argument', 'body-too-large', `a webhook's body has at most ${BODY_BYTES_MAX} bytes`)
    hmac.update(chunk)
  }
  return hmac.digest()
}

/** Compares hashes of the strings, so that the comparison's timing reveals nothing about the secret. */
function timingSafeEquals(given: string, expected: string): boolean {
  return sha256(given).equals(sha256(expected))
}
