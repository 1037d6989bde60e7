import { discard, type HttpReply } from './http-connections.ts'
import { unreachable } from './registry-error.ts'

const REDIRECTS_MAX = 10

/**
 * Follows redirects. 307 and 308 apply to any method; the others only to GET and HEAD, because they would turn a write
 * into a GET.
 * @throws RegistryUnreachable after too many
 */
export async function followRedirects(
  method: string,
  url: string,
  send: (url: string) => Promise<HttpReply>,
): Promise<HttpReply> {
  const followed = method === 'GET' || method === 'HEAD' ? [301, 302, 303, 307, 308] : [307, 308]
  let at = url
  for (let redirects = 0; ; redirects++) {
    const reply = await send(at)
    const location = reply.headers.get('location')
    if (!followed.includes(reply.status) || location === undefined) return reply
    await discard(reply)
    if (redirects === REDIRECTS_MAX)
      throw unreachable(method, url, new Error(`stopped after ${REDIRECTS_MAX} redirects`))
    at = new URL(location, at).href
  }
}

/** Whether credentials for `first` may be sent to `second`: the same host, without a downgrade from TLS. */
export function isSameHost(first: string, second: string): boolean {
  const [a, b] = [new URL(first), new URL(second)]
  return a.host === b.host && (a.protocol === b.protocol || b.protocol === 'https:')
}
