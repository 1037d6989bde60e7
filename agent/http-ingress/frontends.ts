import { CLIENT, LOG_REQUESTS } from './access-log.ts'
import { challengeRules } from './acme-challenge.ts'
import { answer, DETECT_BROWSER, TYPE_OF_ANSWER } from './answers.ts'
import { expectProxyProtocol, trustForwardedHeaders } from './client-address.ts'
import type { IngressState } from './ingress-state.ts'
import { NORMALIZE_PATH, OTHER_READING } from './request-path.ts'
import { lookUp, PLAIN_ANSWERS } from './route-maps.ts'
import type { SharedParts } from './shared-parts.ts'
import { HTTPS_SOCKET, tlsAlpnStage } from './tls-alpn.ts'

/** Descriptors of the listening sockets that the keeper passes (agent/monitor/listen.c). */
const HTTP_FD = 3
const HTTPS_FD = 4

export interface FrontendPaths {
  readonly folder: string
  /** Addresses instead of the inherited sockets. */
  readonly listen?: { readonly http: string; readonly https: string }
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
  const certificates = `ssl strict-sni crt-list ${folder}/certificates.list alpn h2,http/1.1`
  const listener = (address: string, options = ''): readonly string[] => [
    `bind ${address} ${threads} ${options}`,
    ...expectProxyProtocol(state, parts),
  ]
  const https = listen?.https ?? `fd@${HTTPS_FD}`
  const sections = [
    'frontend http',
    ...listener(listen?.http ?? `fd@${HTTP_FD}`),
    ...trustForwardedHeaders(state, parts),
    ...challengeRules(state),
    ...findBackend(folder, 'http'),
    ...PLAIN_ANSWERS,
    ...useBackend('http', 80),
    'frontend https',
    ...(tlsAlpn
      ? [`bind ${parts.socket(HTTPS_SOCKET)} ${threads} accept-proxy ${certificates}`]
      : listener(https, certificates)),
    ...trustForwardedHeaders(state, parts),
    ...findBackend(folder, 'https'),
    ...useBackend('https', 443),
  ].map(line => (/^(?:frontend| )/.test(line) ? line : `  ${line}`))
  return [...(tlsAlpn ? tlsAlpnStage(listener(https), parts, threads) : []), ...defaults, ...sections]
}

/** Sets `txn.to` to the backend. A path that leads to another one when it is read otherwise is refused. */
function findBackend(folder: string, protocol: 'http' | 'https'): readonly string[] {
  const isOdd = '{ var(txn.other) -m found }'
  return [
    ...LOG_REQUESTS,
    DETECT_BROWSER,
    ...NORMALIZE_PATH,
    'http-request set-var(txn.host) req.hdr(host),host_only,lower,rtrim(.)',
    // Else a part of the host could pass for a path.
    ...unknownHost('{ var(txn.host) -m sub / }'),
    'http-request set-var(txn.any) var(txn.host),regsub(^[^.]+,*)',
    'http-request set-var(txn.path) path',
    'http-request set-var(txn.method) method',
    ...lookUp('txn.to', 'txn.path', `${folder}/${protocol}`),
    ...OTHER_READING,
    ...lookUp('txn.also', 'txn.other', `${folder}/${protocol}`, isOdd),
    `http-request deny status 400 if ${isOdd} !{ var(txn.also),strcmp(txn.to) eq 0 }`,
  ]
}

function unknownHost(condition: string): readonly string[] {
  return answer(404, 'No service has this address.', condition)
}

/** Headers by which a proxy tells of the client: what clients send themselves is replaced, as tasks trust them. */
function useBackend(protocol: 'http' | 'https', port: number): readonly string[] {
  return [
    ...unknownHost('!{ var(txn.to) -m found }'),
    "http-request del-header '^(x[-_]forwarded[-_].*|x[-_]real[-_]ip|forwarded)$' -m reg",
    // Within a connection that a task turns into HTTP/2, no request would be judged any more.
    'http-request del-header upgrade if { req.hdr(upgrade) -m sub -i h2c }',
    // It names headers that a next proxy would remove: those of this one, too.
    'http-request del-header connection if !{ req.hdr(upgrade) -m found }',
    'http-request set-header Connection Upgrade if { req.hdr(upgrade) -m found }',
    `http-request set-header X-Forwarded-For %[${CLIENT}]`,
    `http-request set-header X-Real-Ip %[${CLIENT}]`,
    `http-request set-header X-Forwarded-Proto ${protocol}`,
    `http-request set-header X-Forwarded-Port ${port}`,
    'http-request set-header X-Forwarded-Proto https if { var(txn.tls) -m found }',
    'http-request set-header X-Forwarded-Port 443 if { var(txn.tls) -m found }',
    'http-request set-header X-Forwarded-Host %[req.hdr(host)]',
    `http-request set-var(txn.scheme) str(${protocol})`,
    'http-request set-var(txn.scheme) str(https) if { var(txn.tls) -m found }',
    // A task that ends without an answer may have done the work.
    'http-request disable-l7-retry unless METH_GET',
    ...TYPE_OF_ANSWER,
    // Of the connection to the task: clients would take it for that of theirs, which ends sooner.
    'http-after-response del-header keep-alive',
    'use_backend %[var(txn.to)]',
  ]
}
