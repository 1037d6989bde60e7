import type { SharedParts } from './shared-parts.ts'

const PROTOCOL = 'acme-tls/1'
/** Socket of the frontend for HTTPS while the TCP stage has port 443. */
export const HTTPS_SOCKET = 'https'

/**
 * A TCP stage on port 443 that sends ACME's TLS-ALPN-01 validation (RFC 8737) to its own certificates, and all other
 * connections to the frontend for HTTPS. HAProxy 2.6 cannot choose a certificate by ALPN.
 * @param listener lines that bind port 443
 */
export function tlsAlpnStage(listener: readonly string[], parts: SharedParts, threads: string): readonly string[] {
  const challenges = `ssl strict-sni crt-list ${parts.folder}/challenges.list alpn ${PROTOCOL}`
  return [
    'defaults',
    '  mode tcp',
    '  timeout connect 1s',
    // Shorter limits are those of the frontend behind it.
    '  timeout client 24h',
    '  timeout server 24h',
    '  timeout client-fin 60s',
    'frontend tls',
    ...listener.map(line => `  ${line}`),
    '  tcp-request inspect-delay 10s',
    '  tcp-request content accept if { req.ssl_hello_type 1 }',
    `  use_backend to-challenges if { req.ssl_alpn -m str ${PROTOCOL} }`,
    '  default_backend to-https',
    'backend to-https',
    `  server https ${parts.socket(HTTPS_SOCKET)} send-proxy-v2`,
    'backend to-challenges',
    `  server challenges ${parts.socket('challenges')}`,
    'frontend challenges',
    `  bind ${parts.socket('challenges')} ${threads} ${challenges}`,
    '  timeout client 10s',
  ]
}
