import { rangeFault, type LoadRange } from '../../api/dashboard/load-ranges.ts'
import type { NodeLoadAnswer } from '../../api/swarm/load/select-load.ts'
import { ShoalError } from '../../base/errors.ts'
import type { LoadBackend } from '../live/live-backend.ts'
import type { Query } from '../server/query.ts'
import { json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

const HISTORIES_MAX = 10

/**
 * Returns this host's newest sample of resource usage, and for each key, such as `service:ID`, the history of its usage
 * on this host.
 */
export type OwnLoad = (keys: readonly string[], range: LoadRange) => Promise<NodeLoadAnswer>

/** Shoal extension: streams resource usage as JSON lines of LoadMessage, for scripts. */
export function loadRoutes(backend: LoadBackend): readonly Route[] {
  return [
    route('GET', '/shoal/load', ({ query, signal }): Reply => {
      const request = { latest: query.all('latest'), history: query.all('history'), range: rangeOf(query) }
      return { kind: 'lines', values: backend.followLoad(request, signal), progress: false }
    }),
  ]
}

/** The route through which managers read this node's resource usage. */
export function nodeLoadRoute(answer: OwnLoad): Route {
  return route('GET', '/shoal/load', async ({ query }) =>
    json(await answer(query.all('history').slice(0, HISTORIES_MAX), rangeOf(query))),
  )
}

function rangeOf(query: Query): LoadRange {
  const range = query.text('range') || '1h'
  const fault = rangeFault(range, query.all('history'))
  if (fault !== undefined) throw new ShoalError('invalid-argument', 'bad-parameter', fault)
  return range as LoadRange
}
