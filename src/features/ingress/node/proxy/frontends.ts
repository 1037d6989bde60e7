import { limitsOrDefaults } from '../../../../api/swarm/http/proxy-limits.ts'
import { CLIENT, LOG_REQUESTS } from './access-log.ts'
import { challengeRules } from './acme-challenge.ts'
import { answer, DETECT_BROWSER, TYPE_OF_ANSWER } from './answers.ts'
import { expectProxyProtocol, trustForwardedHeaders } from './client-address.ts'
import type { IngressState } from './ingress-state.ts'
import { NAME_ROUTE } from './relay.ts'
import { routeByPath } from './request-path.ts'
import { REFUSE_MALFORMED } from './request-syntax.ts'
import { lookUp, PLAIN_ANSWERS } from './route-maps.ts'
import type { SharedParts } from './shared-parts.ts'
import { handOver, successorBackends, useSuccessor } from './successor.ts'
import { HTTPS_SOCKET, tlsAlpnStage } from './tls-alpn.ts'

/** Descriptors of the listening sockets that the keeper passes (agent/monitor/listen.c). */
const HTTP_FD = 3
const HTTPS_FD = 4
/** For load balancers, which ask by a node's address. */
const HEALTH_PATH = '/.well-known/shoal-health'

export interface FrontendPaths {
  readonly folder: string
  /** Addresses instead of the inherited sockets. */
  readonly listen?: { readonly http: string; readonly https: string; readonly log?: string }
}

/**
 * The sections that accept requests and find their backends.
 * @param defaults the section with defaults for HTTP, which must follow those for TCP
 */
export function frontends(
  state: IngressState,
  { folder, listen }: FrontendPaths,
  parts: SharedParts,
  { threads, defaults }: { readonly threads: string; readonly defaults: readonly string[] },
): readonly string[] {
  const { tlsAlpn } = state
  // Load balancers may send no SNI. They get the first certificate, and the Host header chooses the route.
  const isStrict = state.trustedProxies.length + state.proxyProtocol.length === 0 || state.certificates.size === 0
  const certificates = `ssl${isStrict ? ' strict-sni' : ''} crt-list ${folder}/certificates.list alpn h2,http/1.1`
  const listener = (address: string, options = ''): readonly string[] => [
    // Else the namespace's short limit for lost tasks would apply to clients.
    `bind ${address} ${threads} tcp-ut ${limitsOrDefaults(state.limits).clientTimeoutMs}ms ${options}`,
    ...expectProxyProtocol(state, parts),
  ]
  const https = listen?.https ?? `fd@${HTTPS_FD}`
  const sections = [
    'frontend http',
    ...listener(listen?.http ?? `fd@${HTTP_FD}`),
    ...handOver('http', parts, threads),
    ...REFUSE_MALFORMED,
    ...trustForwardedHeaders(state, parts),
    ...challengeRules(state, parts),
    ...forwardingHeaders('http', 80),
    ...findBackend(folder, 'http', state),
    ...PLAIN_ANSWERS,
    ...useBackend('http'),
    'frontend https',
    ...(tlsAlpn
      ? [`bind ${parts.socket(HTTPS_SOCKET)} ${threads} accept-proxy ${certificates}`]
      : listener(https, certificates)),
    ...handOver('https', parts, threads),
    ...REFUSE_MALFORMED,
    ...trustForwardedHeaders(state, parts),
    ...forwardingHeaders('https', 443),
    ...findBackend(folder, 'https', state),
    ...useBackend('https'),
  ].map(line => (/^(?:frontend| )/.test(line) ? line : `  ${line}`))
  return [
    ...(tlsAlpn ? tlsAlpnStage(listener(https), parts, threads) : []),
    ...defaults,
    ...sections,
    ...successorBackends(parts),
  ]
}

/** Sets `txn.to` to the backend. Most requests pass no rules after these. */
function findBackend(folder: string, protocol: 'http' | 'https', { trustedProxies }: IngressState): readonly string[] {
  const mayBeSecure = protocol === 'http' && trustedProxies.length > 0
  return [
    ...LOG_REQUESTS,
    DETECT_BROWSER,
    'http-request set-var(txn.host) req.hdr(host),host_only,lower,rtrim(.)',
    // Else a part of the host could pass for a path.
    'http-request deny status 400 if { var(txn.host) -m sub / }',
    'http-request set-var(txn.any) var(txn.host),regsub(^[^.]+,*)',
    'http-request set-var(txn.method) method',
    ...routeByPath((to, path, condition = '') =>
      mayBeSecure
        ? [
            // A load balancer has ended TLS: a redirect to HTTPS would never end.
            ...lookUp(to, path, `${folder}/offloaded`, `${condition} { var(txn.tls) -m found }`),
            ...lookUp(to, path, `${folder}/http`, `${condition} !{ var(${to}) -m found }`),
          ]
        : lookUp(to, path, `${folder}/${protocol}`, condition),
    ),
  ]
}

/** Headers by which a proxy tells of the client. Tasks trust them, so only a trusted proxy may send its own. */
function forwardingHeaders(protocol: 'http' | 'https', port: number): readonly string[] {
  const isTrusted = '{ var(txn.trusted) -m found }'
  const lacks = (header: string): string => `!{ req.fhdr(${header}) -m found }`
  return [
    "http-request del-header '^(x[-_]forwarded[-_].*|x[-_]real[-_]ip|forwarded)$' -m reg " + `unless ${isTrusted}`,
    "http-request del-header '^x(_forwarded.|-forwarded_|_real.ip$|-real_ip$)' -m reg " + `if ${isTrusted}`,
    'http-request del-header keep-alive',
    'http-request del-header proxy-connection',
    // Within a connection that a task turns into HTTP/2, no request would be judged any more.
    'http-request del-header upgrade if { req.hdr(upgrade) -m sub -i h2c }',
    // It names headers that a next proxy would remove: those of this one, too.
    'http-request del-header connection if !{ req.hdr(upgrade) -m found }',
    'http-request set-header Connection Upgrade if { req.hdr(upgrade) -m found }',
    `http-request set-header X-Forwarded-For %[${CLIENT}]`,
    `http-request set-header X-Real-Ip %[${CLIENT}]`,
    `http-request set-var(txn.scheme) str(${protocol})`,
    'http-request set-var(txn.scheme) str(https) if { var(txn.tls) -m found }',
    'http-request set-header X-Forwarded-Proto %[var(txn.scheme)]',
    `http-request set-header X-Forwarded-Port 443 if { var(txn.tls) -m found } ${lacks('x-forwarded-port')}`,
    `http-request set-header X-Forwarded-Port ${port} if ${lacks('x-forwarded-port')}`,
    `http-request set-header X-Forwarded-Host %[req.hdr(host)] if ${lacks('x-forwarded-host')}`,
  ]
}

function useBackend(protocol: 'http' | 'https'): readonly string[] {
  const isUnknown = '!{ var(txn.to) -m found }'
  return [
    `http-request set-log-level silent if ${isUnknown} { path ${HEALTH_PATH} }`,
    `http-request return status 200 content-type text/plain string "ok\\n" if ${isUnknown} { path ${HEALTH_PATH} }`,
    ...answer(404, 'No service has this address.', isUnknown),
    ...TYPE_OF_ANSWER,
    // It describes the connection to the task, not the client's.
    'http-after-response del-header keep-alive',
    NAME_ROUTE,
    useSuccessor(protocol),
    'use_backend %[var(txn.to)]',
  ]
}
