import type { NodeLoadAnswer } from '../../api/swarm/select-load.ts'
import type { LoadBackend } from '../live/load-backend.ts'
import { json, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

const HISTORIES_MAX = 10

/** Shoal extension: LoadMessages as JSON lines, for scripts. */
export function loadRoutes(backend: LoadBackend): readonly Route[] {
  return [
    route('GET', '/shoal/load', ({ query, signal }): Reply => {
      const values = backend.followLoad({ latest: query.all('latest'), history: query.all('history') }, signal)
      return { kind: 'lines', values, progress: false }
    }),
  ]
}

/** A node's own load, for managers. */
export function nodeLoadRoute(answer: (keys: readonly string[]) => NodeLoadAnswer): Route {
  return route('GET', '/shoal/load', ({ query }) => json(answer(query.all('history').slice(0, HISTORIES_MAX))))
}
