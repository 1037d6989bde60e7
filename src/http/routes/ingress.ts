import type { Clock } from '../../base/clock.ts'
import { ingressToJson } from '../convert/ingress.ts'
import { control } from '../convert/rpc-error.ts'
import { json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { ControlBackend } from './control-backend.ts'

export type IngressBackend = Pick<ControlBackend, 'list' | 'listWithStatuses'>

/** Shoal extension: the HTTP ingress. */
export function ingressRoutes(backend: IngressBackend, clock: Pick<Clock, 'nowMs'>): readonly Route[] {
  return [
    route('GET', '/shoal/ingress', async ({ signal }) => {
      const [{ services, statuses }, nodes, secrets, [cluster]] = await control(
        Promise.all([
          backend.listWithStatuses({}, signal),
          backend.list('node', {}, signal),
          backend.list('secret', {}, signal),
          backend.list('cluster', {}, signal),
        ]),
      )
      return json(ingressToJson({ cluster, services, statuses, nodes, secrets }, clock.nowMs()))
    }),
  ]
}
