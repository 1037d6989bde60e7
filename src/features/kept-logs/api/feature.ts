import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { askNode } from '../../../daemon/task-access/ask-node.ts'
import { deployerControl } from '../../../http/access/deployer-control.ts'
import { admin, ruledRoute, scoped, VIEWER } from '../../../http/access/route-rules.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import type { NodeLogs } from '../node/node-logs.ts'
import type { LogRouteDeps } from './log-routes.ts'

/** API routes that search and purge service logs. Viewers may search, since they can read the same lines anyway. */
export function keptLogsApi(given: Pick<FeatureDeps, 'control' | 'clock' | 'taskAccess' | 'ownLogs'>): FeatureApi {
  const { control, clock, taskAccess, ownLogs } = given
  const logsOf = (nodeId: string): NodeLogs =>
    taskAccess.self()?.nodeId === nodeId
      ? ownLogs
      : {
          search: (body, signal) => askNode(taskAccess, nodeId, { path: '/shoal/logs/search', body }, signal),
          purge: (service, signal) =>
            askNode(taskAccess, nodeId, { path: '/shoal/logs/purge', body: { service } }, signal),
        }
  const deps: LogRouteDeps = { control, clock, logsOf }
  return {
    routes: [
      ruledRoute('GET', '/shoal/logs', scoped(VIEWER), async request => {
        const scope = scopeOf(request)
        const confined = scope && deployerControl(control, scope)
        return (await import('./log-routes.ts')).searchReply(request, deps, confined)
      }),
      ruledRoute('DELETE', '/shoal/logs/{name}', admin('service purge-logs'), async request =>
        (await import('./log-routes.ts')).purgeReply(request, deps),
      ),
    ],
  }
}
