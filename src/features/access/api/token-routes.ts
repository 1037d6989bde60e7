import { make } from '../../../api/codec/codec.ts'
import { ROLES, SESSION_PATH, type ApiRole } from '../../../api/dashboard/access.ts'
import { TOKEN_PREFIX, type CreatedToken, type TokenJson, type TokenRequest } from '../../../api/engine/access-json.ts'
import { WARNING_HEADER } from '../../../api/engine/warning-header.ts'
import type { AccessToken } from '../../../api/generated/access.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import type { FeatureDeps } from '../../../daemon/feature.ts'
import { admin, ADMIN, ruledRoute, VIEWER, type RuledRoute } from '../../../http/access/route-rules.ts'
import { timeText } from '../../../http/convert/json-value.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import { empty, json } from '../../../http/server/reply.ts'
import { sha256 } from '../../../system/sha256.ts'
import type { AccessStoreClient } from './access-store.ts'
import { badSetting, notFound, toValidLifetimeMs, validateName, validateStacks } from './validation.ts'

const TOKEN_DAYS_MAX = 366
const TOKEN_BYTES = 32
const CREATE_TOKEN_BODY = object({ Name: 'string', Role: 'string', Stacks: STRINGS, Seconds: 'integer' })
/** Whether the text is a name and safe to log. A user may paste the token itself in place of its name. */
const isLoggableName = (text: string): boolean => !text.startsWith(TOKEN_PREFIX)

/** Routes that create, list and revoke tokens. Invitations and sessions are listed and revoked here too. */
export function tokenRoutes(
  store: AccessStoreClient,
  { clock, random }: Pick<FeatureDeps, 'clock' | 'random'>,
): RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/tokens', ADMIN, async ({ signal }) => {
      const { tokens } = await store.get(signal)
      const listed = tokens.filter(({ signOnId, expiresAtMs }) => signOnId === undefined || expiresAtMs > clock.nowMs())
      return json(listed.toSorted((a, b) => a.createdAtMs - b.createdAtMs).map(toJson))
    }),
    ruledRoute('POST', '/shoal/tokens', { ...admin('token create'), isName: isLoggableName }, async request => {
      const body = await request.json<Partial<TokenRequest>>(CREATE_TOKEN_BODY)
      const Token = `${TOKEN_PREFIX}${Buffer.from(random.bytes(TOKEN_BYTES)).toString('hex')}`
      const createdAtMs = clock.nowMs()
      const token = make('AccessToken', {
        ...{
          id: createId(random),
          name: validateName(body.Name),
          digest: sha256(Token),
          creatorIds: request.caller?.ids,
          ...validateRoleAndStacks(body),
        },
        ...{ createdAtMs, expiresAtMs: createdAtMs + toValidLifetimeMs(body.Seconds, TOKEN_DAYS_MAX) },
      })
      const state = await store.change({ token }, request.signal)
      return json({ ...toJson(token), Token, Origin: store.originOf(state) } satisfies CreatedToken, 201)
    }),
    ruledRoute(
      'DELETE',
      '/shoal/tokens/{name}',
      { ...admin('token remove'), isName: isLoggableName },
      async ({ params, query, caller, signal }) => {
        const { name: given = '' } = params
        const before = await store.get(signal)
        const removedIds = before.tokens
          .filter(({ id, name, digest }) => given === id || given === name || sha256(given).equals(digest))
          .map(({ id }) => id)
        if (removedIds.length === 0) throw notFound('token', isLoggableName(given) ? given : 'with this value')
        const keepsCreated = query.flag('keepCreated')
        const after = await store.change({ removedIds, keepsCreated, callerId: caller?.ids?.[0] }, signal)
        const known = new Set([...removedIds, ...[...after.tokens, ...after.trusts].map(({ id }) => id)])
        const created = [...before.tokens, ...before.trusts]
          .filter(({ id }) => !known.has(id))
          .map(({ name }) => encodeURI(name))
        if (created.length === 0) return empty(204)
        return {
          ...empty(204),
          headers: { [WARNING_HEADER]: `also revoked what was created with it: ${someNames(created)}` },
        }
      },
    ),
    ruledRoute('DELETE', SESSION_PATH, { ...VIEWER, action: 'dashboard sign-out' }, async ({ caller, signal }) => {
      const { tokens } = await store.get(signal)
      const own = tokens.find(({ id, digest }) => id === caller?.ids?.[0] && digest.length === 0)
      if (own === undefined)
        throw new ShoalError('not-found', 'no-such-access', 'the cluster has no record of this session to revoke')
      await store.change({ removedIds: [own.id], keepsCreated: true }, signal)
      return empty(204)
    }),
  ]
}

function validateRoleAndStacks({ Role, Stacks = [] }: Partial<TokenRequest>): Pick<AccessToken, 'role' | 'stacks'> {
  const role: string = Role ?? ''
  if (role === '' || role === 'deployer') return { role: 'deployer', stacks: validateStacks(Stacks) }
  if (!ROLES.some(each => each === role)) throw badSetting(`the role must be deployer, ${ROLES.join(', ')}`)
  if (Stacks.length > 0) throw badSetting(`the role ${role} is for the whole cluster; only a deployer has stacks`)
  return { role, stacks: [] }
}

function toJson({ id, name, digest, signOnId, role, stacks, createdAtMs, expiresAtMs }: AccessToken): TokenJson {
  const Kind = digest.length > 0 ? 'token' : signOnId === undefined ? 'invitation' : 'session'
  return {
    ...{ ID: id, Name: name, Kind, Role: role as ApiRole },
    ...{ Stacks: stacks, CreatedAt: timeText(createdAtMs), ExpiresAt: timeText(expiresAtMs) },
  }
}
