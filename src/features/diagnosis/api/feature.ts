import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { ruledRoute, scoped, VIEWER } from '../../../http/access/route-rules.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { json } from '../../../http/server/reply.ts'

export type DiagnosisDeps = Pick<FeatureDeps, 'control' | 'swarm' | 'taskAccess' | 'live' | 'clock'>

/** Serves a service's figures and the cause of its slowness, to whoever may see the service. */
export function diagnosisApi(deps: DiagnosisDeps): FeatureApi {
  return {
    routes: [
      ruledRoute('GET', '/shoal/services/{id}/why', scoped(VIEWER), async request => {
        const { diagnose } = await import('./diagnose.ts')
        const asked = {
          service: request.params['id'] ?? '',
          range: request.query.optional('range'),
          scope: scopeOf(request),
        }
        return json(await diagnose(asked, deps, request.signal))
      }),
    ],
  }
}
