import { EXCHANGE_PATH, type ExchangeRequest, type TrustJson } from '../../../api/engine/access-json.ts'
import type { Trust } from '../../../api/generated/access.ts'
import { createId } from '../../../base/ids.ts'
import { ADMIN, admin, ANYONE, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object, STRING_MAP, STRINGS } from '../../../http/json/shape.ts'
import { empty, json } from '../../../http/server/reply.ts'
import { checkedIssuer, checkedLifetime, checkedName, checkedStacks, noSuch } from './access-values.ts'
import { checkPatterns } from '../node/claims.ts'
import { gateOrigin, type OidcParts } from '../node/oidc-parts.ts'

const TRUST = object({
  ...{ Name: 'string', Issuer: 'string', Audience: 'string' },
  ...{ Claims: STRING_MAP, Stacks: STRINGS, Seconds: 'integer' },
})
const EXCHANGE = object({ IDToken: 'string' })
const EXCHANGE_BYTES_MAX = 32 * 1024

/** The issuers whose CI jobs may deploy, and the exchange of their tokens. */
export function trustRoutes({ store, issuers, clock, random }: OidcParts): RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/trusts', ADMIN, async ({ signal }) => {
      const { trusts } = await store.get(signal)
      return json(trusts.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(toJson))
    }),
    ruledRoute('POST', '/shoal/trusts', admin('trust add'), async request => {
      const { Claims: claims = {}, Audience = '', ...body } = await request.json<Partial<TrustJson>>(TRUST)
      const settings = {
        ...{ id: createId(random), name: checkedName(body.Name), audience: Audience.trim(), claims },
        ...{ stacks: checkedStacks(body.Stacks), lifetimeMs: checkedLifetime(body.Seconds, 1) },
      }
      const given = checkedIssuer(body.Issuer)
      checkPatterns(given.replace(/\/$/, ''), claims)
      const trust = { ...settings, issuer: (await (await issuers()).describe(given)).issuer }
      const state = await store.change({ trust }, request.signal)
      return json({ ...toJson(trust), Origin: store.originOf(state) }, 201)
    }),
    ruledRoute('DELETE', '/shoal/trusts/{name}', admin('trust remove'), async ({ params: { name = '' }, signal }) => {
      const trust = (await store.get(signal)).trusts.find(each => each.name === name)
      if (trust === undefined) throw noSuch('trust', name)
      await store.change({ removedIds: [trust.id] }, signal)
      return empty(204)
    }),
    ruledRoute('POST', EXCHANGE_PATH, { ...ANYONE, action: 'token exchange', isName: () => false }, async request => {
      const origin = gateOrigin(request)
      const { IDToken = '' } = await request.json<Partial<ExchangeRequest>>(EXCHANGE, EXCHANGE_BYTES_MAX)
      const { exchange } = await import('../node/exchange.ts')
      const asked = { idToken: IDToken.trim(), origin, nowMs: clock.nowMs() }
      return json(await exchange(await issuers(), await store.own(request.signal), asked))
    }),
  ]
}

function toJson({ name, issuer, audience, claims, stacks, lifetimeMs }: Trust): TrustJson {
  return { Name: name, Issuer: issuer, Audience: audience, Claims: claims, Stacks: stacks, Seconds: lifetimeMs / 1000 }
}
