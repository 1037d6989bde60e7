import { DASHBOARD_RELAY_RPC } from '../../../api/generated/methods.ts'
import { streamOf } from '../../../base/rpc.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'
import type { IngressGate } from './ingress-gate.ts'
import type { TeamAccessDeps } from './team-access.ts'

/** Serves the dashboard to visitors that arrive through the HTTP ingress. */
export const ACCESS_NODE: NodeFeature = {
  withDaemon: (deps, signal) => serveDashboardViaIngress({ ...deps, record: deps.audit.record }, signal),
}

/** Interval for checking whether this host has become a manager, and for reconnecting to its manager. */
const RECONNECT_MS = 2_000

/**
 * Serves the dashboard on connections that ingress nodes relay to this host's manager, until the signal aborts. The
 * server code is loaded on the first connection.
 */
export async function serveDashboardViaIngress(deps: Omit<TeamAccessDeps, 'live'>, signal: AbortSignal): Promise<void> {
  const { manager, clock, logger } = deps
  let gate: IngressGate | undefined
  try {
    for (; ; await clock.sleep(RECONNECT_MS, signal)) {
      const client = manager()
      if (client === undefined) continue
      try {
        for await (const visit of client.stream(DASHBOARD_RELAY_RPC.listen, streamOf({}), { signal })) {
          gate ??= new (await import('./ingress-gate.ts')).IngressGate(deps)
          gate.answer(client, visit)
        }
      } catch (err) {
        logger.debug('the stream of dashboard connections ended', { err })
      }
    }
  } finally {
    await gate?.[Symbol.asyncDispose]()
  }
}
