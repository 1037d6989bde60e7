import { NODE_LOSS_RPC } from '../../../api/generated/methods.ts'
import { ShoalError } from '../../../base/errors.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { ruledRoute, VIEWER } from '../../../http/access/route-rules.ts'
import { json } from '../../../http/server/reply.ts'

export function nodeLossApi({ swarm, clock }: Pick<FeatureDeps, 'swarm' | 'clock'>): FeatureApi {
  const message = 'the leader is too old to forecast the loss of a node: upgrade the managers'
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  return {
    routes: [
      ruledRoute('GET', '/shoal/nodes/{id}/loss', VIEWER, async ({ params, signal }) => {
        const forecast = await call(NODE_LOSS_RPC.forecast, { node: params['id'] ?? '' }, signal)
        const [{ describeLoss }, { findDomains }] = await Promise.all([import('./costs.ts'), import('./domains.ts')])
        return json(describeLoss(forecast, await findDomains(forecast), clock.nowMs()))
      }),
    ],
  }
}
