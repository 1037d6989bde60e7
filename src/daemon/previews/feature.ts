import { PREVIEWS_RPC } from '../../api/codec/methods.ts'
import type { PreviewJson, PreviewRequest } from '../../api/engine/preview-json.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { LIFETIME_MAX_MS } from '../../api/swarm/preview.ts'
import type { PreviewStatus } from '../../api/swarm/previews.ts'
import { ShoalError } from '../../base/errors.ts'
import { ADMIN, admin, ruledRoute, VIEWER, type RuledRoute } from '../../http/access/route-rules.ts'
import { timeText } from '../../http/convert/json-value.ts'
import { object } from '../../http/json/shape.ts'
import { json } from '../../http/server/reply.ts'
import type { Handler } from '../../http/server/route.ts'
import { managerCaller } from '../api/call-manager.ts'
import type { FeatureApi, FeatureParts } from '../feature.ts'

const PREVIEW_REQUEST = object({ Of: 'string', Name: 'string', Lifetime: 'integer' })

/** The records of previews. Their stacks are deployed and removed by the routes of all stacks. */
export function previews({ swarm }: Pick<FeatureParts, 'swarm'>): FeatureApi {
  const message = `previews need ${versionNeeded('previews')} on all managers: upgrade them`
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  const reserve =
    (isRehearsal: boolean): Handler =>
    async request => {
      const { Of = '', Name = '', Lifetime = 0 } = await request.json<Partial<PreviewRequest>>(PREVIEW_REQUEST)
      // The leader refuses what is out of range; this only keeps the number encodable.
      const lifetimeMs = Math.min(Math.max(Lifetime * 1_000, 0), LIFETIME_MAX_MS + 1)
      return json(
        toJson(await call(PREVIEWS_RPC.reserve, { of: Of, name: Name, lifetimeMs, isRehearsal }, request.signal)),
      )
    }
  const routes: readonly RuledRoute[] = [
    ruledRoute('GET', '/shoal/previews', VIEWER, async ({ signal }) =>
      json((await call(PREVIEWS_RPC.list, {}, signal)).previews.map(toJson)),
    ),
    ruledRoute('POST', '/shoal/previews', admin('preview reserve'), reserve(false)),
    ruledRoute('POST', '/shoal/previews/plan', ADMIN, reserve(true)),
  ]
  return { routes }
}

function toJson({ id, preview }: PreviewStatus): PreviewJson {
  const { stack = '', of = '', name = '', expiresAtMs = 0 } = preview ?? {}
  return { ID: id, Stack: stack, Of: of, Name: name, ExpiresAt: timeText(expiresAtMs) }
}
