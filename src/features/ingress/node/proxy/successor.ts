import { TIMEOUT_MAX_MS } from '../../../../api/swarm/http/own-transport.ts'
import { NO_REUSE, type SharedParts } from './shared-parts.ts'

type Frontend = 'http' | 'https'
const FRONTENDS: readonly Frontend[] = ['http', 'https']
const IS_HANDED_OVER = '{ var(txn.successor) -m found }'

/**
 * The first lines of a frontend. After a reload the old process still has its idle connections, but only the old tasks
 * and guards. So it hands their next request to the newest process, unchanged.
 */
export function handOver(frontend: Frontend, parts: SharedParts, threads: string): readonly string[] {
  return [
    `bind ${parts.socket(`successor-${frontend}`)} ${threads} accept-proxy`,
    'http-request set-var(txn.successor) bool(true) if { stopping }',
    `http-request set-log-level silent if ${IS_HANDED_OVER}`,
    `http-request allow if ${IS_HANDED_OVER}`,
  ]
}

/** Goes before the frontend's other `use_backend` rules. */
export function useSuccessor(frontend: Frontend): string {
  return `use_backend successor-${frontend}-%[fc_http_major] if ${IS_HANDED_OVER}`
}

/** One for each frontend and version of HTTP. The newest process applies the timeouts. */
export function successorBackends(parts: SharedParts): readonly string[] {
  return FRONTENDS.flatMap(frontend =>
    [1, 2].flatMap(version => [
      `backend successor-${frontend}-${version}`,
      `  ${NO_REUSE}`,
      '  retry-on conn-failure',
      `  timeout server ${TIMEOUT_MAX_MS}ms`,
      `  timeout tunnel ${TIMEOUT_MAX_MS}ms`,
      `  server newest ${parts.socket(`successor-${frontend}`)} send-proxy-v2 pool-max-conn 0` +
        (version === 2 ? ' proto h2 ws h1' : ''),
    ]),
  )
}
