import { make } from '../../../api/codec/codec.ts'
import { ROLES, type Role } from '../../../api/dashboard/access.ts'
import { SIGN_ON_PATH, type SignOnJson, type GateJson } from '../../../api/engine/access-json.ts'
import type { AccessState, AccessToken, SignOn } from '../../../api/generated/access.ts'
import { sentence } from '../../../api/swarm/trouble/new-trouble.ts'
import { poll } from '../../../base/async/poll.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { signGrant } from '../../../dashboard/gate/grants.ts'
import { admin, ADMIN, ANYONE, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object, STRING_MAP, STRINGS } from '../../../http/json/shape.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { errorReply } from '../../../http/server/http-status.ts'
import { empty, json, type Reply } from '../../../http/server/reply.ts'
import { requireDashboardOrigin, type OidcDeps } from './access-store.ts'
import { badSetting, validateIssuer, toValidLifetimeMs } from './validation.ts'

export const SESSION_DAYS_MAX = 30
const SETTINGS_BODY = object({
  ...{ Issuer: 'string', ClientID: 'string', ClientSecret: 'string', GroupsClaim: 'string' },
  ...{ Scopes: STRINGS, Roles: STRING_MAP, Seconds: 'integer' },
})
const CALLBACK_PATH = `${SIGN_ON_PATH}/callback`
/** Cookie for the OIDC flow's state. `__Host-` keeps other hosts of the domain, such as previews, from setting it. */
const STATE_COOKIE = '__Host-shoal-sign-on'
const COOKIE_SECONDS = 600
/** Lifetime of the sign-in link. Short, because the page redeems it at once and it may stay in the browser history. */
const SIGN_IN_LINK_LIFETIME_MS = 60_000
/** Lifetime of a session that could not be stored. Short, because nobody can list it, or revoke it alone. */
const UNRECORDED_SESSION_MINUTES = 15
const RECORD_TIMEOUT_MS = 10_000
const RECORD_POLL_MS = 50

/** Routes for the single sign-on settings, and for the browser's sign-in flow. */
export function signOnRoutes(deps: OidcDeps): RuledRoute[] {
  const { store, issuers, random } = deps
  const describe = (state: AccessState): Reply<SignOnJson & GateJson> =>
    json({ ...toJson(requireSettings(state)), Origin: store.originOf(state) })
  const signIn = { ...ANYONE, action: 'sso sign-in', isName: () => false }
  return [
    ruledRoute('GET', '/shoal/sso', ADMIN, async ({ signal }) => describe(await store.get(signal))),
    ruledRoute('PUT', '/shoal/sso', admin('sso set'), async request => {
      const settings = fromJson(await request.json<Partial<SignOnJson>>(SETTINGS_BODY))
      const { issuer, authorization_endpoint: page } = await (await issuers()).describe(settings.issuer)
      if (page === undefined) throw badSetting(`${issuer} issues tokens, but has no page on which people sign in`)
      return describe(await store.change({ signOn: { ...settings, issuer, id: createId(random) } }, request.signal))
    }),
    ruledRoute('DELETE', '/shoal/sso', admin('sso remove'), async ({ signal }) => {
      await store.change({ removedIds: [requireSettings(await store.get(signal)).id] }, signal)
      return empty(204)
    }),
    ruledRoute('GET', SIGN_ON_PATH, ANYONE, async ({ signal }) =>
      json({ IsOn: (await store.getLocal(signal)).signOn !== undefined }),
    ),
    ruledRoute('GET', `${SIGN_ON_PATH}/start`, ANYONE, request => startSignIn(deps, request).catch(errorPage)),
    ruledRoute('GET', CALLBACK_PATH, signIn, request => handleCallback(deps, request).catch(errorPage)),
  ]
}

async function startSignIn({ store, issuers }: OidcDeps, request: ApiRequest): Promise<Reply> {
  const callback = `${requireDashboardOrigin(request)}${CALLBACK_PATH}`
  const settings = requireSettings(await store.getLocal(request.signal))
  const { url, secrets } = await (await import('../node/sign-on.ts')).beginSignOn(await issuers(), settings, callback)
  return redirectWithCookie(url, secrets)
}

async function handleCallback(deps: OidcDeps, request: ApiRequest): Promise<Reply> {
  const { store, issuers, clock, random } = deps
  const returned = new URL(`${requireDashboardOrigin(request)}${CALLBACK_PATH}`)
  for (const name of ['code', 'state', 'iss', 'error', 'error_description'])
    if (request.query.text(name) !== '') returned.searchParams.set(name, request.query.text(name))
  const [, secrets = ''] = new RegExp(`(?:^|; *)${STATE_COOKIE}=([^;]*)`).exec(request.header('cookie') ?? '') ?? []
  const state = await store.getLocal(request.signal)
  const settings = requireSettings(state)
  const person = await (
    await import('../node/sign-on.ts')
  ).completeSignOn(await issuers(), settings, { returned, secrets })
  const nowMs = clock.nowMs()
  const session = make('AccessToken', {
    ...person,
    id: createId(random),
    signOnId: settings.id,
    createdAtMs: nowMs,
    expiresAtMs: nowMs + settings.lifetimeMs,
  })
  const validity = (await recordSession(deps, session, request.signal))
    ? { untilMs: session.expiresAtMs, ids: [session.id, settings.id] }
    : { untilMs: Math.min(session.expiresAtMs, nowMs + UNRECORDED_SESSION_MINUTES * 60_000), ids: [settings.id] }
  const grant = { ...person, ...validity, linkUntilMs: nowMs + SIGN_IN_LINK_LIFETIME_MS }
  return redirectWithCookie(`/#${signGrant(state.key, 'link', grant)}`, '')
}

/** Stores a session, and waits until this manager has it, since the page redeems its link at once. */
async function recordSession({ store, clock }: OidcDeps, token: AccessToken, outer: AbortSignal): Promise<boolean> {
  using deadline = new Deadline(clock, RECORD_TIMEOUT_MS, outer)
  const { signal } = deadline
  const hasArrived = async (): Promise<boolean> =>
    (await store.getLocal(signal)).tokens.some(({ id }) => id === token.id)
  try {
    await store.change({ token }, signal)
    await poll(hasArrived, { clock, intervalMs: RECORD_POLL_MS, signal })
    return true
  } catch {
    // People need the dashboard most when the cluster has no leader, so the sign-in goes on.
    return false
  }
}

/** Redirects the browser and sets the state cookie. Empty `secrets` delete the cookie. */
function redirectWithCookie(Location: string, secrets: string): Reply {
  const seconds = secrets === '' ? 0 : COOKIE_SECONDS
  const cookie = `${STATE_COOKIE}=${secrets}; Max-Age=${seconds}; Path=/; Secure; HttpOnly; SameSite=Lax`
  return { kind: 'empty', status: 303, headers: { Location, 'Set-Cookie': cookie } }
}

/** Renders an error as a page, since a person sees it in the browser. */
function errorPage(error: unknown): Reply {
  const reason = sentence(messageOf(error)).replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  const body = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Shoal</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="/app.css">
<main class="signed-out">
<h1>You are not signed in</h1>
<p>${reason}</p>
<p><a class="button primary" href="/">Back to the sign-in</a></p>
</main>
`
  const headers = { 'Content-Type': 'text/html; charset=utf-8' }
  return { kind: 'text', status: errorReply(error).status, body, headers }
}

function requireSettings({ signOn }: AccessState): SignOn {
  if (signOn !== undefined) return signOn
  throw new ShoalError('not-found', 'no-such-access', 'single sign-on is not set up; see "shoal sso set"')
}

function fromJson({ ClientID = '', Roles = {}, GroupsClaim = '', ...body }: Partial<SignOnJson>): Omit<SignOn, 'id'> {
  if (ClientID.trim() === '') throw badSetting('give the id of the client that the provider has for the dashboard')
  if (Object.keys(Roles).length === 0) throw badSetting('give at least one group a role, or nobody could sign in')
  for (const [group, role] of Object.entries(Roles)) {
    if (!ROLES.includes(role)) throw badSetting(`the role of ${group} must be one of ${ROLES.join(', ')}`)
    if (group === '' || group.includes('*')) throw badSetting('name each group in full')
  }
  return {
    ...{
      issuer: validateIssuer(body.Issuer),
      clientId: ClientID.trim(),
      clientSecret: body.ClientSecret?.trim() ?? '',
    },
    scopes: [...new Set(['openid', 'profile', 'email', ...(body.Scopes ?? [])])],
    ...{ groupsClaim: GroupsClaim.trim() || 'groups', roles: Roles },
    lifetimeMs: toValidLifetimeMs(body.Seconds, SESSION_DAYS_MAX),
  }
}

function toJson({ issuer, clientId, scopes, groupsClaim, roles, lifetimeMs }: SignOn): SignOnJson {
  return {
    ...{ Issuer: issuer, ClientID: clientId, Scopes: scopes, GroupsClaim: groupsClaim },
    ...{ Roles: roles as Readonly<Record<string, Role>>, Seconds: lifetimeMs / 1000 },
  }
}
