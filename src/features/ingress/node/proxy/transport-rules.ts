import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { TIMEOUT_MAX_MS } from '../../../../api/swarm/http/own-transport.ts'
import { quoted } from './quote.ts'
import { toRelay } from './relay.ts'
import type { SharedParts } from './shared-parts.ts'

const TIMEOUT_MS = 3_600_000
const TUNNEL_TIMEOUT_MS = 86_400_000
/** Requests a second of a route. For a retry HAProxy copies each whole buffer, which limits its throughput. */
const RETRY_RATE_MAX = 2_000

/** The last rules of a route's backend: how the request gets to a task, and what happens without an answer. */
export function transportRules({ protocol, transport = {} }: HttpRoute, parts: SharedParts): readonly string[] {
  const { timeoutMs = TIMEOUT_MS, tunnelTimeoutMs = TUNNEL_TIMEOUT_MS, retry, serverName } = transport
  const name = serverName === undefined ? 'req.hdr(host),host_only' : `str(${quoted(serverName)})`
  const isAffordable = retry === true ? '' : `{ be_sess_rate le ${RETRY_RATE_MAX} } `
  const isRepeatable = `${isAffordable}METH_GET !{ req.body_size gt 0 }`
  return [
    `timeout server ${timeoutMs}ms`,
    `timeout tunnel ${tunnelTimeoutMs}ms`,
    ...(protocol === 'https' ? [`http-request set-var(txn.sni) ${name}`] : []),
    // A task that ends without an answer may have done the work.
    'http-request set-var(txn.attempts_left) int(1)',
    ...(retry === false ? [] : [`http-request set-var(txn.attempts_left) int(2) if ${isRepeatable}`]),
    'http-request disable-l7-retry if { var(txn.attempts_left) -m int eq 1 }',
    'http-request set-var(txn.began_ms) date(0,ms)',
    // These run for each attempt. HAProxy would retry as often as it connects, though the request may kill its tasks.
    `tcp-response inspect-delay ${TIMEOUT_MAX_MS}ms`,
    'tcp-response content set-var(txn.attempts_left) var(txn.attempts_left),sub(1)',
    'tcp-response content accept if { var(txn.attempts_left) -m int gt 0 } || { status -m found }',
    `tcp-response content lua.no_answer ${timeoutMs}`,
    ...toRelay(protocol, parts),
  ]
}
