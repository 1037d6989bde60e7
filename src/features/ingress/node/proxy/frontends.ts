import { isWildcard } from '../../../../api/swarm/http/certificate-names.ts'
import { TIMEOUT_MAX_MS } from '../../../../api/swarm/http/own-transport.ts'
import { limitsOrDefaults } from '../../../../api/swarm/http/proxy-limits.ts'
import { CLIENT_IP_EXPRESSION, ACCESS_LOG_RULES } from './access-log.ts'
import { healthRules } from './health-rules.ts'
import type { DesiredProxyState } from './ingress-state.ts'
import { REFUSE_MALFORMED, routeByPath } from './normalize-request.ts'
import { backendLookupRules, PLAIN_HTTP_RESPONSE_RULES } from './route-maps.ts'
import {
  DETECT_BROWSER,
  joinLines,
  NO_REUSE,
  directResponseRules,
  SET_ERROR_CONTENT_TYPE,
  type SharedConfigCollector,
} from './rule-helpers.ts'
import { PASS_ROUTE_TO_RELAY } from './transport-rules.ts'

/** File descriptors of the listening sockets inherited from the supervisor (agent/monitor/listen.c). */
const HTTP_FD = 3
const HTTPS_FD = 4

/** Maximum number of chained trusted proxies through which the client address is resolved. */
const TRUSTED_HOPS_MAX = 3

/** Map file that says who answers a host's HTTP-01 challenges: `ingress` or `task`. */
const ACME_MAP = 'acme.map'

const ACME_ALPN_PROTOCOL = 'acme-tls/1'
/** Internal socket of the HTTPS frontend, used while the TLS-ALPN-01 stage owns port 443. */
const HTTPS_SOCKET = 'https'

export interface FrontendPaths {
  readonly folder: string
  /** Addresses to bind instead of using the inherited sockets. */
  readonly listen?: { readonly http: string; readonly https: string; readonly log?: string }
}

/**
 * The sections that accept requests and find their backends.
 * @param defaults the section with defaults for HTTP, which must follow those for TCP
 */
export function frontendSections(
  state: DesiredProxyState,
  { folder, listen }: FrontendPaths,
  shared: SharedConfigCollector,
  { threads, defaults }: { readonly threads: string; readonly defaults: readonly string[] },
): readonly string[] {
  const { tlsAlpn } = state
  // Load balancers may send no SNI. They get the first certificate, and the Host header chooses the route.
  const isStrict = state.trustedProxies.length + state.proxyProtocol.length === 0 || state.certificates.size === 0
  const certificates = `ssl${isStrict ? ' strict-sni' : ''} crt-list ${folder}/certificates.list alpn h2,http/1.1`
  const listener = (address: string, options = ''): readonly string[] => [
    // Without `tcp-ut`, the namespace's short TCP timeout, meant to detect dead tasks, would apply to clients.
    `bind ${address} ${threads} tcp-ut ${limitsOrDefaults(state.limits).clientTimeoutMs}ms ${options}`,
    ...expectProxyProtocol(state, shared),
  ]
  const https = listen?.https ?? `fd@${HTTPS_FD}`
  const sections = [
    'frontend http',
    ...listener(listen?.http ?? `fd@${HTTP_FD}`),
    ...reloadHandoverRules('http', shared, threads),
    ...REFUSE_MALFORMED,
    ...trustForwardedHeaders(state, shared),
    ...http01ChallengeRules(state, shared),
    ...forwardingHeaderRules('http', 80),
    ...chooseBackendRules(folder, 'http', state),
    ...PLAIN_HTTP_RESPONSE_RULES,
    ...useBackendRules('http', state, shared),
    'frontend https',
    ...(tlsAlpn
      ? [`bind ${shared.socket(HTTPS_SOCKET)} ${threads} accept-proxy ${certificates}`]
      : listener(https, certificates)),
    ...reloadHandoverRules('https', shared, threads),
    ...REFUSE_MALFORMED,
    ...trustForwardedHeaders(state, shared),
    ...forwardingHeaderRules('https', 443),
    ...chooseBackendRules(folder, 'https', state),
    ...useBackendRules('https', state, shared),
  ].map(line => (/^(?:frontend| )/.test(line) ? line : `  ${line}`))
  return [
    ...(tlsAlpn ? tlsAlpnStage(listener(https), shared, threads) : []),
    ...defaults,
    ...sections,
    ...successorBackends(shared),
  ]
}

/** Sets `txn.to` to the backend. Most requests pass no rules after these. */
function chooseBackendRules(
  folder: string,
  protocol: 'http' | 'https',
  { trustedProxies }: DesiredProxyState,
): readonly string[] {
  const mayBeSecure = protocol === 'http' && trustedProxies.length > 0
  return [
    ...ACCESS_LOG_RULES,
    DETECT_BROWSER,
    'http-request set-var(txn.host) req.hdr(host),host_only,lower,rtrim(.)',
    // Reject a slash in the Host header, which the route lookup would take for the start of the path.
    'http-request deny status 400 if { var(txn.host) -m sub / }',
    'http-request set-var(txn.any) var(txn.host),regsub(^[^.]+,*)',
    'http-request set-var(txn.method) method',
    ...routeByPath((to, path, condition = '') =>
      mayBeSecure
        ? [
            // A load balancer has terminated TLS, so a redirect to HTTPS would loop.
            ...backendLookupRules(to, path, `${folder}/offloaded`, `${condition} { var(txn.tls) -m found }`),
            ...backendLookupRules(to, path, `${folder}/http`, `${condition} !{ var(${to}) -m found }`),
          ]
        : backendLookupRules(to, path, `${folder}/${protocol}`, condition),
    ),
  ]
}

/** Rules that set X-Forwarded-* and related headers. Tasks trust these, so only a trusted proxy may supply them. */
function forwardingHeaderRules(protocol: 'http' | 'https', port: number): readonly string[] {
  const isTrusted = '{ var(txn.trusted) -m found }'
  const lacks = (header: string): string => `!{ req.fhdr(${header}) -m found }`
  return [
    "http-request del-header '^(x[-_]forwarded[-_].*|x[-_]real[-_]ip|forwarded)$' -m reg " + `unless ${isTrusted}`,
    "http-request del-header '^x(_forwarded.|-forwarded_|_real.ip$|-real_ip$)' -m reg " + `if ${isTrusted}`,
    'http-request del-header keep-alive',
    'http-request del-header proxy-connection',
    // Block h2c upgrades: requests inside the upgraded connection would bypass all rules.
    'http-request del-header upgrade if { req.hdr(upgrade) -m sub -i h2c }',
    // A client could list our forwarding headers in Connection, and the next proxy would strip them.
    'http-request del-header connection if !{ req.hdr(upgrade) -m found }',
    'http-request set-header Connection Upgrade if { req.hdr(upgrade) -m found }',
    `http-request set-header X-Forwarded-For %[${CLIENT_IP_EXPRESSION}]`,
    `http-request set-header X-Real-Ip %[${CLIENT_IP_EXPRESSION}]`,
    `http-request set-var(txn.scheme) str(${protocol})`,
    'http-request set-var(txn.scheme) str(https) if { var(txn.tls) -m found }',
    'http-request set-header X-Forwarded-Proto %[var(txn.scheme)]',
    `http-request set-header X-Forwarded-Port 443 if { var(txn.tls) -m found } ${lacks('x-forwarded-port')}`,
    `http-request set-header X-Forwarded-Port ${port} if ${lacks('x-forwarded-port')}`,
    `http-request set-header X-Forwarded-Host %[req.hdr(host)] if ${lacks('x-forwarded-host')}`,
  ]
}

function useBackendRules(
  protocol: 'http' | 'https',
  { health = 'ok' }: DesiredProxyState,
  shared: SharedConfigCollector,
): readonly string[] {
  const isUnknown = '!{ var(txn.to) -m found }'
  return [
    ...healthRules(health, shared, isUnknown),
    ...directResponseRules(404, 'No service has this address.', isUnknown),
    ...SET_ERROR_CONTENT_TYPE,
    // Keep-Alive describes the connection to the task, not the connection to the client.
    'http-after-response del-header keep-alive',
    PASS_ROUTE_TO_RELAY,
    useSuccessorBackendRule(protocol),
    'use_backend %[var(txn.to)]',
  ]
}

/** Rule that requires a PROXY protocol header on connections from the configured load balancers. */
function expectProxyProtocol({ proxyProtocol }: DesiredProxyState, shared: SharedConfigCollector): readonly string[] {
  if (proxyProtocol.length === 0) return []
  return [
    'tcp-request connection expect-proxy layer4 ' +
      `if { ${CLIENT_IP_EXPRESSION} -f ${shared.list('proxy', proxyProtocol)} }`,
  ]
}

/**
 * Rules that take the client's address from X-Forwarded-For of trusted proxies, and set `txn.trusted`, and
 * `txn.tls` if the client used HTTPS there. The header is read from the right, since clients can forge its beginning.
 */
function trustForwardedHeaders(
  { trustedProxies }: DesiredProxyState,
  shared: SharedConfigCollector,
): readonly string[] {
  if (trustedProxies.length === 0) return []
  const isTrusted = `{ ${CLIENT_IP_EXPRESSION} -f ${shared.list('trusted', trustedProxies)} }`
  return [
    `http-request set-var(txn.trusted) bool(true) if ${isTrusted}`,
    `http-request set-var(txn.tls) bool(true) if ${isTrusted} { req.hdr(x-forwarded-proto,-1) -m str -i https }`,
    ...Array.from({ length: TRUSTED_HOPS_MAX }, (_, hop) => {
      const address = `req.hdr_ip(x-forwarded-for,-${hop + 1})`
      return `http-request set-src ${address} if ${isTrusted} { ${address} -m found }`
    }),
  ]
}

/**
 * Rules that answer ACME HTTP-01 challenges. Any node can answer for any order, since the response depends only on the
 * account key. Challenges for hosts without `tls=auto` go to the tasks, which may order their own certificates, as mail
 * servers do. The ingress answers for unknown hosts, since a challenge may arrive before the route does.
 */
function http01ChallengeRules(
  { acmeThumbprint: thumbprint, backends }: DesiredProxyState,
  shared: SharedConfigCollector,
): readonly string[] {
  if (thumbprint === '') return []
  const owners = new Map<string, string>()
  for (const { host, tls } of backends.map(({ route }) => route))
    if (tls === 'auto' && !isWildcard(host)) owners.set(host, 'ingress')
    else if (!owners.has(host)) owners.set(host, 'task')
  shared.files.set(ACME_MAP, joinLines([...owners].map(entry => entry.join(' ')).sort()))
  const answer = `'%[path,field(4,/)].${thumbprint}'`
  const isChallenge = String.raw`{ path -m reg '^/\.well-known/acme-challenge/[A-Za-z0-9_-]+$' }`
  const isOfTask = '{ var(req.acme) -m str task }'
  const host = 'req.hdr(host),host_only,lower,rtrim(.)'
  const owner = `map_str(${shared.folder}/${ACME_MAP})`
  return [
    `http-request set-var(req.acme) ${host},regsub(^[^.]+,*),${owner} if ${isChallenge}`,
    `http-request set-var(req.acme) ${host},${owner} if ${isChallenge}`,
    `http-request return status 200 content-type text/plain lf-string ${answer} if ${isChallenge} !${isOfTask}`,
  ]
}

/**
 * A TCP stage on port 443 that sends ACME's TLS-ALPN-01 validation (RFC 8737) to its own certificates, and all other
 * connections to the frontend for HTTPS. HAProxy 2.6 cannot choose a certificate by ALPN.
 * @param listener lines that bind port 443
 */
function tlsAlpnStage(listener: readonly string[], shared: SharedConfigCollector, threads: string): readonly string[] {
  const challenges = `ssl strict-sni crt-list ${shared.folder}/challenges.list alpn ${ACME_ALPN_PROTOCOL}`
  return [
    'defaults',
    '  mode tcp',
    '  timeout connect 1s',
    // The HTTPS frontend behind this stage enforces the real, shorter timeouts.
    '  timeout client 24h',
    '  timeout server 24h',
    '  timeout client-fin 60s',
    'frontend tls',
    ...listener.map(line => `  ${line}`),
    '  tcp-request inspect-delay 10s',
    '  tcp-request content accept if { req.ssl_hello_type 1 }',
    `  use_backend to-challenges if { req.ssl_alpn -m str ${ACME_ALPN_PROTOCOL} }`,
    '  default_backend to-https',
    'backend to-https',
    `  server https ${shared.socket(HTTPS_SOCKET)} send-proxy-v2`,
    'backend to-challenges',
    `  server challenges ${shared.socket('challenges')}`,
    'frontend challenges',
    `  bind ${shared.socket('challenges')} ${threads} ${challenges}`,
    '  timeout client 10s',
  ]
}

type FrontendName = 'http' | 'https'
const FRONTENDS: readonly FrontendName[] = ['http', 'https']
const IS_HANDED_OVER = '{ var(txn.successor) -m found }'

/**
 * Frontend rules that forward requests from an old HAProxy process to the newest, unchanged. After a reload the old
 * process keeps its idle connections, but its tasks and access rules are outdated. These rules must come first.
 */
function reloadHandoverRules(
  frontend: FrontendName,
  shared: SharedConfigCollector,
  threads: string,
): readonly string[] {
  return [
    `bind ${shared.socket(`successor-${frontend}`)} ${threads} accept-proxy`,
    'http-request set-var(txn.successor) bool(true) if { stopping }',
    `http-request set-log-level silent if ${IS_HANDED_OVER}`,
    `http-request allow if ${IS_HANDED_OVER}`,
  ]
}

/** Rule that routes a handed-over request to the newest HAProxy process. Must precede other `use_backend` rules. */
function useSuccessorBackendRule(frontend: FrontendName): string {
  return `use_backend successor-${frontend}-%[fc_http_major] if ${IS_HANDED_OVER}`
}

/**
 * Backends that lead to the newest HAProxy process, per frontend and HTTP version. That process applies the timeouts.
 */
function successorBackends(shared: SharedConfigCollector): readonly string[] {
  return FRONTENDS.flatMap(frontend =>
    [1, 2].flatMap(version => [
      `backend successor-${frontend}-${version}`,
      `  ${NO_REUSE}`,
      '  retry-on conn-failure',
      `  timeout server ${TIMEOUT_MAX_MS}ms`,
      `  timeout tunnel ${TIMEOUT_MAX_MS}ms`,
      `  server newest ${shared.socket(`successor-${frontend}`)} send-proxy-v2 pool-max-conn 0` +
        (version === 2 ? ' proto h2 ws h1' : ''),
    ]),
  )
}
