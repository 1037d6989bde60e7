/** OIDC's authorization code flow. Its state is kept in a browser cookie, so any manager can complete the flow. */
import { decodeJwt } from 'jose'
import * as oidc from 'openid-client'
import { ROLES, type Role } from '../../../api/dashboard/access.ts'
import type { SignOn } from '../../../api/generated/access.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { claimValues, type Claims } from './claims.ts'
import type { OidcIssuers } from './issuers.ts'

const USER_NAME_LENGTH_MAX = 100
const GROUPS_IN_ERROR_MAX = 20

/** Starts a sign-in. @returns the provider's login URL, and the secrets that the browser must send back */
export async function beginSignOn(
  issuers: OidcIssuers,
  settings: SignOn,
  callback: string,
): Promise<{ readonly url: string; readonly secrets: string }> {
  const [state, nonce, verifier] = [oidc.randomState(), oidc.randomNonce(), oidc.randomPKCECodeVerifier()]
  const url = oidc.buildAuthorizationUrl(await createOidcConfig(issuers, settings), {
    ...{ redirect_uri: callback, scope: settings.scopes.join(' '), state, nonce },
    ...{ code_challenge: await oidc.calculatePKCECodeChallenge(verifier), code_challenge_method: 'S256' },
  })
  return { url: url.href, secrets: [state, nonce, verifier].join('.') }
}

/**
 * Redeems the authorization code, and returns the user's name and role.
 * @param returned the callback URL to which the provider has redirected the browser
 * @throws ShoalError `sign-on-failed` (unauthenticated)
 */
export async function completeSignOn(
  issuers: OidcIssuers,
  settings: SignOn,
  { returned, secrets }: { readonly returned: URL; readonly secrets: string },
): Promise<{ readonly name: string; readonly role: Role }> {
  const [expectedState = '', expectedNonce = '', pkceCodeVerifier = ''] = secrets.split('.')
  if (pkceCodeVerifier === '') throw signInError('it has taken too long, or began in another browser')
  const configuration = await createOidcConfig(issuers, settings)
  let claims: Claims
  try {
    const checks = { expectedState, expectedNonce, pkceCodeVerifier }
    const tokens = await oidc.authorizationCodeGrant(configuration, returned, checks).catch(async (error: unknown) => {
      if (!isClientRefused(error)) throw error
      // A provider lists the methods of all its clients, and may accept only the default one from this client.
      const basic = await createOidcConfig(issuers, settings, { mayPost: false })
      return oidc.authorizationCodeGrant(basic, returned, checks).catch((second: unknown) => {
        throw isClientRefused(second) ? error : second
      })
    })
    const idToken = tokens.claims() as oidc.IDToken
    // Many providers return groups and names only from the userinfo endpoint.
    const needsUserInfo =
      claimValues(idToken, settings.groupsClaim).length === 0 && configuration.serverMetadata().userinfo_endpoint
    claims = {
      ...keycloakRoles(tokens.access_token),
      ...(needsUserInfo ? await oidc.fetchUserInfo(configuration, tokens.access_token, idToken.sub) : {}),
      ...idToken,
    }
  } catch (error) {
    throw signInError(describeOidcError(error))
  }
  const [name = ''] = ['preferred_username', 'email', 'sub'].flatMap(each => claimValues(claims, each))
  return { name: printableLine(name).slice(0, USER_NAME_LENGTH_MAX), role: highestRoleOf(settings, claims) }
}

function isClientRefused(error: unknown): boolean {
  if (error instanceof oidc.ResponseBodyError) return error.error === 'invalid_client'
  return error instanceof oidc.WWWAuthenticateChallengeError
}

/** Keycloak's roles, which by default are only in the access token. That came straight from the provider, over TLS. */
function keycloakRoles(accessToken: string): Claims {
  try {
    const { realm_access, resource_access } = decodeJwt(accessToken)
    return { realm_access, resource_access }
  } catch {
    return {} // Other providers' access tokens are opaque.
  }
}

/** The highest role of a person's groups. */
function highestRoleOf({ groupsClaim, roles }: SignOn, claims: Claims): Role {
  if (groupsClaim === 'email' && !claimValues(claims, 'email_verified').includes('true'))
    throw signInError('the provider has not verified your email address')
  const groups = claimValues(claims, groupsClaim)
  const normalize = (group: string): string => (groupsClaim === 'email' ? group.toLowerCase() : group)
  const granted = Object.entries(roles).flatMap(([group, given]) =>
    groups.map(normalize).includes(normalize(group)) ? given : [],
  )
  const role = ROLES.findLast(each => granted.includes(each))
  if (role !== undefined) return role
  if (groups.length === 0)
    throw signInError(
      `the provider has sent no claim "${groupsClaim}"; it may need another scope, or in Keycloak a mapper`,
    )
  throw signInError(`none of your groups has a role: ${groups.slice(0, GROUPS_IN_ERROR_MAX).join(', ')}`)
}

async function createOidcConfig(
  issuers: OidcIssuers,
  { issuer, clientId, clientSecret }: SignOn,
  { mayPost = true } = {},
): Promise<oidc.Configuration> {
  const metadata = await issuers.describe(issuer)
  const takesPost = mayPost && metadata.token_endpoint_auth_methods_supported?.includes('client_secret_post') === true
  const login =
    clientSecret === '' ? oidc.None() : (takesPost ? oidc.ClientSecretPost : oidc.ClientSecretBasic)(clientSecret)
  const configuration = new oidc.Configuration(metadata, clientId, undefined, login)
  configuration[oidc.customFetch] = issuers.fetch
  return configuration
}

function describeOidcError(error: unknown): string {
  if (error instanceof oidc.AuthorizationResponseError || error instanceof oidc.ResponseBodyError)
    return `the provider says ${error.error}${error.error_description ? ` (${error.error_description})` : ''}`
  return messageOf(error instanceof Error && error.cause instanceof Error ? error.cause : error)
}

function signInError(why: string): ShoalError {
  return new ShoalError('unauthenticated', 'sign-on-failed', `the sign-in has failed: ${printableLine(why)}`)
}
