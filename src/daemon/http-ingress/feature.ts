import { ADMIN, ruledRoute } from '../../http/access/route-rules.ts'
import { ingressToJson } from '../../http/convert/ingress.ts'
import { control } from '../../http/convert/rpc-error.ts'
import { json } from '../../http/server/reply.ts'
import type { FeatureApi, FeatureParts } from '../feature.ts'

/** The routes, certificates and problems of the HTTP ingress. */
export function httpIngress({ control: backend, clock }: Pick<FeatureParts, 'control' | 'clock'>): FeatureApi {
  return {
    routes: [
      ruledRoute('GET', '/shoal/ingress', ADMIN, async ({ signal }) => {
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
    ],
  }
}
