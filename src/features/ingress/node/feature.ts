import { join } from 'node:path'
import { ProxyControl } from '../../../../agent/haproxy/proxy-control.ts'
import { readWaitingRequests } from '../../../../agent/haproxy/waiting-requests.ts'
import { UPDATES_RPC } from '../../../api/generated/methods.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { ingressPaths } from './local-ingress.ts'
import { ingressDiagnosticsRoutes } from './node-ingress.ts'
import { reportResponses } from './report-responses.ts'

/** Timeout for sending response counts to the leader. Short, because the counts are soon outdated. */
const RESPONSE_REPORT_TIMEOUT_MS = 2_000

/** Counts requests, reports tasks' response codes to the leader, and serves the access log, traffic and probes. */
export const INGRESS_NODE: NodeFeature = {
  withAgent: deps => {
    const group = new TaskGroup(deps.logger)
    const { folder } = ingressPaths(deps.config().execRoot)
    const control = new ProxyControl(deps.kernel.processes, join(folder, 'control.sock'))
    const report = (stop: AbortSignal): Promise<void> =>
      reportResponses(
        {
          ...deps,
          send: (tasks, signal) =>
            deps.call(UPDATES_RPC.reportResponses, { tasks }, { signal, timeoutMs: RESPONSE_REPORT_TIMEOUT_MS }),
        },
        stop,
      )
    return {
      start: () => {
        group.run('report the responses of tasks', report)
        group.run('count requests', stop => deps.ingress.requests.run(() => readWaitingRequests(control), stop))
      },
      [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
    }
  },
  routes: ({ ingress }, guard) => ingressDiagnosticsRoutes(ingress, guard),
}
