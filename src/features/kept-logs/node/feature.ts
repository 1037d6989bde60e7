import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import type { Reply } from '../../../http/server/reply.ts'
import { route, type Route } from '../../../http/server/route.ts'
import type { NodeLogs } from './node-logs.ts'
import type { LogSearch } from './search/search-logs.ts'

/** Searches and purges the logs that this node has kept. */
export const KEPT_LOGS_NODE: NodeFeature = { routes: ({ ownLogs }) => nodeLogRoutes(ownLogs) }

const SEARCH_BODY = object({
  services: STRINGS,
  stack: 'string',
  task: 'string',
  pattern: 'string',
  ignoreCase: 'boolean',
  since: 'string',
  until: 'string',
  tail: 'integer',
})

/** The node-to-node routes that managers call. Like service logs, they work even if "swarm-task-access" is off. */
function nodeLogRoutes(logs: NodeLogs): readonly Route[] {
  // With `progress`, an error in mid-stream is sent as the last line.
  const lines = (values: AsyncIterable<unknown>): Reply => ({ kind: 'lines', values, progress: true })
  return [
    route('POST', '/shoal/logs/search', async request =>
      lines(logs.search(await request.json<LogSearch>(SEARCH_BODY), request.signal)),
    ),
    route('POST', '/shoal/logs/purge', async request => {
      const { service } = await request.json<{ readonly service: string }>(object({ service: 'string' }))
      return lines(logs.purge(service, request.signal))
    }),
  ]
}
