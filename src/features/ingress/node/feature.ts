import { UPDATES_RPC } from '../../../api/generated/methods.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { ingressDiagnosticsRoutes } from './node-ingress.ts'
import { reportResponses } from './report-responses.ts'

/** Timeout for sending response counts to the leader. Short, because the counts are soon outdated. */
const RESPONSE_REPORT_TIMEOUT_MS = 2_000

/** Reports the response codes of tasks to the leader, and serves this node's access log, traffic and probes. */
export const INGRESS_NODE: NodeFeature = {
  withAgent: deps => {
    const group = new TaskGroup(deps.logger)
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
      start: () => group.run('report the responses of tasks', report),
      [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
    }
  },
  routes: ({ ingress }, guard) => ingressDiagnosticsRoutes(ingress, guard),
}
