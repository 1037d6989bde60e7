import { CLIENT } from './access-log.ts'
import type { IngressState } from './ingress-state.ts'
import type { SharedParts } from './shared-parts.ts'

/** Trusted proxies in a row through which the client is still found. */
const HOPS_MAX = 3

/** Rule for a public listener: connections of these load balancers begin with a PROXY protocol header. */
export function expectProxyProtocol({ proxyProtocol }: IngressState, parts: SharedParts): readonly string[] {
  if (proxyProtocol.length === 0) return []
  return [`tcp-request connection expect-proxy layer4 if { ${CLIENT} -f ${parts.list('proxy', proxyProtocol)} }`]
}

/**
 * Rules that take the client's address from X-Forwarded-For of trusted proxies, and set `txn.trusted`, and
 * `txn.tls` if the client used HTTPS there. The header is read from the right, since clients can forge its beginning.
 */
export function trustForwardedHeaders({ trustedProxies }: IngressState, parts: SharedParts): readonly string[] {
  if (trustedProxies.length === 0) return []
  const isTrusted = `{ ${CLIENT} -f ${parts.list('trusted', trustedProxies)} }`
  return [
    `http-request set-var(txn.trusted) bool(true) if ${isTrusted}`,
    `http-request set-var(txn.tls) bool(true) if ${isTrusted} { req.hdr(x-forwarded-proto,-1) -m str -i https }`,
    ...Array.from({ length: HOPS_MAX }, (_, hop) => {
      const address = `req.hdr_ip(x-forwarded-for,-${hop + 1})`
      return `http-request set-src ${address} if ${isTrusted} { ${address} -m found }`
    }),
  ]
}
