import { REMOVALS_RPC } from '../../api/generated/methods.ts'
import { checkInScope } from '../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../base/errors.ts'
import { managerCaller } from '../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { ADMIN, ruledRoute, scoped } from '../../http/access/route-rules.ts'
import { scopeOf } from '../../http/server/caller.ts'
import { json } from '../../http/server/reply.ts'
import type { RemovedServicesJson } from './model.ts'

export function removedServicesApi({ swarm }: Pick<FeatureDeps, 'swarm'>): FeatureApi {
  const message = 'the leader is too old to remember removed services: upgrade the managers'
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  return {
    routes: [
      ruledRoute('GET', '/shoal/removed-services', scoped(ADMIN), async request => {
        const stack = request.query.text('stack')
        checkInScope(scopeOf(request) ?? ['*'], stack)
        const { hosts, pathNodes } = await call(REMOVALS_RPC.get, { stack }, request.signal)
        return json({ Hosts: hosts, PathNodes: pathNodes } satisfies RemovedServicesJson)
      }),
    ],
  }
}
