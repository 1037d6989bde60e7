import { EXCHANGE_PATH, type ExchangeRequest, type TrustJson } from '../../../api/engine/access-json.ts'
import type { Trust } from '../../../api/generated/access.ts'
import { createId } from '../../../base/ids.ts'
import { admin, ADMIN, ANYONE, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object, STRING_MAP, STRINGS } from '../../../http/json/shape.ts'
import { empty, json } from '../../../http/server/reply.ts'
import { validateClaimPatterns } from '../node/claims.ts'
import { requireDashboardOrigin, type OidcDeps } from './access-store.ts'
import { notFound, validateIssuer, toValidLifetimeMs, validateName, validateStacks } from './validation.ts'

const TRUST_BODY = object({
  ...{ Name: 'string', Issuer: 'string', Audience: 'string' },
  ...{ Claims: STRING_MAP, Stacks: STRINGS, Seconds: 'integer' },
})
const EXCHANGE_BODY = object({ IDToken: 'string' })
const EXCHANGE_BYTES_MAX = 32 * 1024

/** Routes that manage trusts (rules for which CI jobs may deploy), and exchange a job's OIDC token for an API token. */
export function trustRoutes({ store, issuers, clock, random }: OidcDeps): RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/trusts', ADMIN, async ({ signal }) => {
      const { trusts } = await store.get(signal)
      return json(trusts.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(toJson))
    }),
    ruledRoute('POST', '/shoal/trusts', admin('trust add'), async request => {
      const { Claims: claims = {}, Audience = '', ...body } = await request.json<Partial<TrustJson>>(TRUST_BODY)
      const settings = {
        ...{ id: createId(random), name: validateName(body.Name), audience: Audience.trim(), claims },
        ...{ stacks: validateStacks(body.Stacks), lifetimeMs: toValidLifetimeMs(body.Seconds, 1) },
        creatorIds: request.caller?.ids ?? [],
      }
      const given = validateIssuer(body.Issuer)
      validateClaimPatterns(given.replace(/\/$/, ''), claims)
      const trust = { ...settings, issuer: (await (await issuers()).describe(given)).issuer }
      const state = await store.change({ trust }, request.signal)
      return json({ ...toJson(trust), Origin: store.originOf(state) }, 201)
    }),
    ruledRoute('DELETE', '/shoal/trusts/{name}', admin('trust remove'), async ({ params: { name = '' }, signal }) => {
      const trust = (await store.get(signal)).trusts.find(each => each.name === name)
      if (trust === undefined) throw notFound('trust', name)
      await store.change({ removedIds: [trust.id] }, signal)
      return empty(204)
    }),
    ruledRoute('POST', EXCHANGE_PATH, { ...ANYONE, action: 'token exchange', isName: () => false }, async request => {
      const origin = requireDashboardOrigin(request)
      const { IDToken = '' } = await request.json<Partial<ExchangeRequest>>(EXCHANGE_BODY, EXCHANGE_BYTES_MAX)
      const { exchangeToken } = await import('../node/token-exchange.ts')
      const asked = { idToken: IDToken.trim(), origin, nowMs: clock.nowMs() }
      return json(await exchangeToken(await issuers(), await store.getLocal(request.signal), asked))
    }),
  ]
}

function toJson({ name, issuer, audience, claims, stacks, lifetimeMs }: Trust): TrustJson {
  return { Name: name, Issuer: issuer, Audience: audience, Claims: claims, Stacks: stacks, Seconds: lifetimeMs / 1000 }
}
