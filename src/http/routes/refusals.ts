import { notSupported } from '../server/not-supported.ts'
import { route, type Method, type Route } from '../server/route.ts'

/** Parts of Docker's API that are unsupported by design. The error says so, instead of "page not found". */
const REFUSED: readonly (readonly [Method, path: string, what: string])[] = [
  ['GET', '/containers/{id}/checkpoints', 'checkpointing containers'],
  ['POST', '/containers/{id}/checkpoints', 'checkpointing containers'],
  ['DELETE', '/containers/{id}/checkpoints/{checkpoint}', 'checkpointing containers'],
]

export function refusalRoutes(): readonly Route[] {
  return REFUSED.map(([method, path, what]) =>
    route(method, path, () => {
      throw notSupported(what)
    }),
  )
}
