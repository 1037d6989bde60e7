import { PREVIEWS_RPC } from '../../api/generated/methods.ts'
import type { PreviewStatus } from '../../api/generated/previews.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { LIFETIME_MAX_MS, previewStack } from '../../api/swarm/labels/preview.ts'
import { checkInScope, isInScope } from '../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../base/errors.ts'
import { managerCaller } from '../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { ADMIN, admin, ruledRoute, scoped, VIEWER, type RuledRoute } from '../../http/access/route-rules.ts'
import { timeText } from '../../http/convert/json-value.ts'
import { object } from '../../http/json/shape.ts'
import { scopeOf } from '../../http/server/caller.ts'
import { json } from '../../http/server/reply.ts'
import type { Handler } from '../../http/server/route.ts'
import type { PreviewJson, PreviewRequest } from './model.ts'

const PREVIEW_REQUEST = object({ Of: 'string', Name: 'string', Lifetime: 'integer' })

/** API routes that list and reserve previews. Their stacks are deployed and removed through the usual stack routes. */
export function previewsApi({ swarm }: Pick<FeatureDeps, 'swarm'>): FeatureApi {
  const message = `previews need ${versionNeeded('previews')} on all managers: upgrade them`
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  const reserve =
    (isRehearsal: boolean): Handler<PreviewJson> =>
    async request => {
      const { Of = '', Name = '', Lifetime = 0 } = await request.json<Partial<PreviewRequest>>(PREVIEW_REQUEST)
      const scope = scopeOf(request)
      if (scope !== undefined) checkInScope(scope, previewStack(Of, Name))
      // The leader rejects a lifetime that is out of range; clamping only keeps the number encodable.
      const lifetimeMs = Math.min(Math.max(Lifetime * 1_000, 0), LIFETIME_MAX_MS + 1)
      return json(
        toJson(await call(PREVIEWS_RPC.reserve, { of: Of, name: Name, lifetimeMs, isRehearsal }, request.signal)),
      )
    }
  const routes: readonly RuledRoute[] = [
    ruledRoute('GET', '/shoal/previews', scoped(VIEWER), async request => {
      const all = (await call(PREVIEWS_RPC.list, {}, request.signal)).previews.map(toJson)
      return json(all.filter(({ Stack }) => isInScope(scopeOf(request) ?? ['*'], Stack)))
    }),
    ruledRoute('POST', '/shoal/previews', scoped(admin('preview reserve')), reserve(false)),
    ruledRoute('POST', '/shoal/previews/plan', scoped(ADMIN), reserve(true)),
  ]
  return { routes }
}

function toJson({ id, preview }: PreviewStatus): PreviewJson {
  const { stack = '', of = '', name = '', expiresAtMs = 0 } = preview ?? {}
  return { ID: id, Stack: stack, Of: of, Name: name, ExpiresAt: timeText(expiresAtMs) }
}
